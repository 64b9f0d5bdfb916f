using System.Buffers.Binary;
using FlyMQ.Base.Files;
using FlyMQ.Records;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// The file <c>log-starts</c>: start offsets that were raised while the disk had no room for a checkpoint. The file has its blocks in advance and is overwritten in place. Its two halves are written in
/// turn, each with all entries, so a torn write leaves the entries that were on disk before. Used by the thread that opens the store, then by the settler.
/// </summary>
/// <remarks>
/// A half has a checksum of its rest, the number of entries, and the entries: topic id, partition, and the offsets of a <see cref="RaisedStart"/>. Its last 8 bytes count the writes, so that the next
/// process does not overwrite the newer half first. Older versions left them 0.
/// </remarks>
internal sealed class StartsFile(IFiles files, string dataDir)
{
    public const string FileName = "log-starts";
    public const int MaxEntries = (NumberAt - HeaderBytes) / EntryBytes;
    private const int HalfBytes = 32 << 10, HeaderBytes = 8, EntryBytes = 44, NumberAt = HalfBytes - sizeof(long);

    private readonly string _path = Path.Combine(dataDir, FileName);
    private long _lastNumber;

    /// <summary>True when the file and its name are on disk.</summary>
    public bool IsReserved { get; private set; }

    /// <summary>Creates the file if there is none.</summary>
    /// <exception cref="IOException"/>
    public void Reserve()
    {
        if (IsReserved)
        {
            return;
        }

        if (!files.FileExists(_path))
        {
            // The zeros are written, because some file systems need room to convert blocks that are only allocated.
            AtomicFile.Replace(files, _path, new byte[2 * HalfBytes]);
        }

        files.SyncFolder(dataDir);
        IsReserved = true;
    }

    /// <summary>Called at each start. The entries of both halves, which are on disk when it returns.</summary>
    /// <param name="isCovered">The process was stopped cleanly, so the checkpoint covers all entries. None is returned.</param>
    /// <exception cref="IOException"/>
    public Dictionary<TopicIdPartition, RaisedStart> Recover(bool isCovered)
    {
        var starts = new Dictionary<TopicIdPartition, RaisedStart>();
        // Without the file, the segments that were deleted by it count as lost, and their logs are fenced.
        if (!files.FileExists(_path) || AtomicFile.TryRead(files, _path) is not { Length: 2 * HalfBytes } bytes)
        {
            return starts;
        }

        var halves = bytes.Chunk(HalfBytes).Where(IsWhole).ToList();
        _lastNumber = halves.Select(NumberOf).DefaultIfEmpty().Max();
        foreach (var half in isCovered ? [] : halves)
        {
            Decode(half, starts);
        }

        if (starts.Count > 0)
        {
            // The recovery deletes segments by these entries. The process that wrote them may have ended before its flush, or the flush may have failed.
            WriteInPlace(bytes, 0);
        }

        return starts;
    }

    /// <summary>Durable when it returns.</summary>
    /// <param name="starts">All entries that the checkpoint on disk does not cover; <see cref="MaxEntries"/> at most.</param>
    /// <exception cref="IOException"/>
    public void Write(IReadOnlyDictionary<TopicIdPartition, RaisedStart> starts)
    {
        WriteInPlace(Encode(starts, _lastNumber + 1), _lastNumber % 2 * HalfBytes);
        _lastNumber++;
    }

    private void WriteInPlace(byte[] bytes, long position)
    {
        using var file = files.Open(_path, FileOpenMode.Existing);
        file.Write(bytes, position);
        file.Flush();
    }

    private static byte[] Encode(IReadOnlyDictionary<TopicIdPartition, RaisedStart> starts, long number)
    {
        var half = new byte[HalfBytes];
        BinaryPrimitives.WriteInt32BigEndian(half.AsSpan(4), starts.Count);
        var entry = half.AsSpan(HeaderBytes);
        foreach (var (id, start) in starts)
        {
            id.TopicId.ToByteArray(bigEndian: true).CopyTo(entry);
            BinaryPrimitives.WriteInt32BigEndian(entry[16..], id.Partition);
            BinaryPrimitives.WriteInt64BigEndian(entry[20..], start.StartOffset.Value);
            BinaryPrimitives.WriteInt64BigEndian(entry[28..], start.FirstSegment.Value);
            BinaryPrimitives.WriteInt64BigEndian(entry[36..], start.NoProducersBelow.Value);
            entry = entry[EntryBytes..];
        }

        BinaryPrimitives.WriteInt64BigEndian(half.AsSpan(NumberAt), number);
        BinaryPrimitives.WriteUInt32BigEndian(half, Crc32C.Compute(half.AsSpan(4)));
        return half;
    }

    // False for a half that was never written, or whose write was torn.
    private static bool IsWhole(byte[] half) => BinaryPrimitives.ReadUInt32BigEndian(half) == Crc32C.Compute(half.AsSpan(4));

    private static long NumberOf(byte[] half) => BinaryPrimitives.ReadInt64BigEndian(half.AsSpan(NumberAt));

    private static void Decode(ReadOnlySpan<byte> half, Dictionary<TopicIdPartition, RaisedStart> starts)
    {
        var entry = half[HeaderBytes..];
        for (var left = BinaryPrimitives.ReadInt32BigEndian(half[4..]); left > 0; left--)
        {
            var id = new TopicIdPartition(new Guid(entry[..16], bigEndian: true), BinaryPrimitives.ReadInt32BigEndian(entry[16..]));
            starts[id] = new RaisedStart(OffsetIn(entry[20..]), OffsetIn(entry[28..]), OffsetIn(entry[36..])).With(starts.GetValueOrDefault(id));
            entry = entry[EntryBytes..];
        }
    }

    private static Offset OffsetIn(ReadOnlySpan<byte> bytes) => new(BinaryPrimitives.ReadInt64BigEndian(bytes));
}
