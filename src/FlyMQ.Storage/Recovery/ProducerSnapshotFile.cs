using System.Buffers.Binary;
using FlyMQ.Records;
using FlyMQ.Storage.Transactions;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// Kafka's <c>.snapshot</c> file, version 1, big-endian: version (2), CRC-32C of all that follows (4), count (4), and per producer: id (8), epoch (2), last sequence (4),
/// last offset (8), offset delta (4), timestamp (8), coordinator epoch (4), first offset of the open transaction (8).
/// </summary>
internal static class ProducerSnapshotFile
{
    private const int HeaderSize = 10, EntrySize = ProducerSnapshotEntry.Size;
    private const short Version = 1;

    /// <summary>The same layout, with entries that name indexes of aborted transactions. A release without those passes the file over, and reads the log.</summary>
    private const short VersionWithIndexes = 2;

    public static byte[] Encode(IReadOnlyList<ProducerSnapshotEntry> producers)
    {
        var bytes = new byte[HeaderSize + (producers.Count * EntrySize)];
        BinaryPrimitives.WriteInt16BigEndian(bytes, producers.Any(entry => entry.LastSequence == AbortIndex.SnapshotEntry) ? VersionWithIndexes : Version);
        BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(6), producers.Count);
        var at = HeaderSize;
        foreach (var producer in producers)
        {
            var entry = bytes.AsSpan(at, EntrySize);
            BinaryPrimitives.WriteInt64BigEndian(entry, producer.ProducerId);
            BinaryPrimitives.WriteInt16BigEndian(entry[8..], producer.ProducerEpoch);
            BinaryPrimitives.WriteInt32BigEndian(entry[10..], producer.LastSequence);
            BinaryPrimitives.WriteInt64BigEndian(entry[14..], producer.LastOffset.Value);
            BinaryPrimitives.WriteInt32BigEndian(entry[22..], producer.OffsetDelta);
            BinaryPrimitives.WriteInt64BigEndian(entry[26..], producer.TimestampMs);
            BinaryPrimitives.WriteInt32BigEndian(entry[34..], producer.CoordinatorEpoch);
            BinaryPrimitives.WriteInt64BigEndian(entry[38..], producer.CurrentTxnFirstOffset.Value);
            at += EntrySize;
        }

        BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(2), Crc32C.Compute(bytes.AsSpan(6)));
        return bytes;
    }

    /// <summary>False when the bytes are not such a file, as after a torn write.</summary>
    public static bool IsWhole(ReadOnlySpan<byte> bytes) =>
        bytes.Length >= HeaderSize
        && BinaryPrimitives.ReadInt16BigEndian(bytes) is Version or VersionWithIndexes
        && BinaryPrimitives.ReadUInt32BigEndian(bytes[2..]) == Crc32C.Compute(bytes[6..])
        && bytes.Length == HeaderSize + ((long)BinaryPrimitives.ReadInt32BigEndian(bytes[6..]) * EntrySize);

    /// <param name="bytes">A file that <see cref="IsWhole"/>.</param>
    public static IReadOnlyList<ProducerSnapshotEntry> Decode(ReadOnlySpan<byte> bytes)
    {
        var count = BinaryPrimitives.ReadInt32BigEndian(bytes[6..]);
        var producers = new ProducerSnapshotEntry[count];
        for (var i = 0; i < count; i++)
        {
            var entry = bytes.Slice(HeaderSize + (i * EntrySize), EntrySize);
            producers[i] = new ProducerSnapshotEntry(
                BinaryPrimitives.ReadInt64BigEndian(entry),
                BinaryPrimitives.ReadInt16BigEndian(entry[8..]),
                BinaryPrimitives.ReadInt32BigEndian(entry[10..]),
                new Offset(BinaryPrimitives.ReadInt64BigEndian(entry[14..])),
                BinaryPrimitives.ReadInt32BigEndian(entry[22..]),
                BinaryPrimitives.ReadInt64BigEndian(entry[26..]),
                BinaryPrimitives.ReadInt32BigEndian(entry[34..]),
                new Offset(BinaryPrimitives.ReadInt64BigEndian(entry[38..])));
        }

        return producers;
    }
}
