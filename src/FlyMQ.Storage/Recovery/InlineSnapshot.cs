using System.Buffers;
using FlyMQ.Records;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// A small snapshot of producers that is kept in the store's checkpoint instead of a file. Recovery is correct without it: no segment or snapshot file is deleted because of it (docs/decisions/0016).
/// </summary>
/// <param name="Offset">The snapshot covers the batches below this offset.</param>
/// <param name="Bytes">The entries. Each field is a varint of its difference from that field in the entry before, so most take one byte.</param>
public sealed record InlineSnapshot(Offset Offset, byte[] Bytes)
{
    private const int Fields = 8, MaxBytesOfEntry = Fields * Varint.MaxSize;

    /// <summary>Each checkpoint repeats a snapshot, so a larger one is better off in a file. These are about 50 producers.</summary>
    private const int MaxEntries = 256;

    /// <summary>The most bytes of the snapshot's line in the checkpoint beside its entries.</summary>
    private const int LineOverhead = 80;

    /// <summary>The room that it takes in the checkpoint, where the entries are in Base64.</summary>
    public int CheckpointBytes => LineOverhead + (Bytes.Length * 4 / 3);

    /// <summary>The room of all logs' snapshots in a checkpoint: 2 MiB, and at most a hundredth of the free disk.</summary>
    public static long MaxBytesOfAll(long freeBytes) => Math.Min(2 << 20, freeBytes / 100);

    /// <summary>The most entries of a snapshot that fits for sure into some bytes of the checkpoint.</summary>
    public static int MaxEntriesIn(long checkpointBytes) => (int)Math.Clamp((checkpointBytes - LineOverhead) * 3 / 4 / MaxBytesOfEntry, 0, MaxEntries);

    public static InlineSnapshot Encode(ProducerSnapshot snapshot)
    {
        var buffer = ArrayPool<byte>.Shared.Rent(snapshot.Producers.Count * MaxBytesOfEntry);
        var length = 0;
        Span<long> before = [0, 0, 0, 0, 0, 0, 0, 0];
        foreach (var entry in snapshot.Producers)
        {
            ReadOnlySpan<long> fields =
                [entry.ProducerId, entry.ProducerEpoch, entry.LastSequence, entry.LastOffset.Value, entry.OffsetDelta, entry.TimestampMs, entry.CoordinatorEpoch, entry.CurrentTxnFirstOffset.Value];
            for (var i = 0; i < Fields; i++)
            {
                length += Varint.Write(buffer.AsSpan(length), unchecked(fields[i] - before[i]));
            }

            fields.CopyTo(before);
        }

        var bytes = buffer[..length];
        ArrayPool<byte>.Shared.Return(buffer);
        return new InlineSnapshot(snapshot.Offset, bytes);
    }

    /// <returns>Null when the bytes end within an entry. A snapshot file and the log make up for it.</returns>
    public List<ProducerSnapshotEntry>? TryDecode()
    {
        List<ProducerSnapshotEntry> producers = [];
        var fields = new long[Fields];
        for (var at = 0; at < Bytes.Length;)
        {
            for (var i = 0; i < Fields; i++)
            {
                if (!Varint.TryRead(Bytes.AsSpan(at), out var difference, out var read))
                {
                    return null;
                }

                (fields[i], at) = (unchecked(fields[i] + difference), at + read);
            }

            producers.Add(new ProducerSnapshotEntry(fields[0], (short)fields[1], (int)fields[2], new Offset(fields[3]), (int)fields[4], fields[5], (int)fields[6], new Offset(fields[7])));
        }

        return producers;
    }
}
