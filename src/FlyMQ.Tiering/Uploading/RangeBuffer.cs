using FlyMQ.Metadata.Tiers;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Replication;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Uploading;

/// <summary>The checked batches of one range, in memory for their upload. The bytes that were checked are those that are sent.</summary>
/// <param name="slot">The memory of a range.</param>
internal sealed class RangeBuffer(Offset from, byte[] slot, TieringOptions options)
{
    private byte[] _data = slot;
    private int _length;

    public ReadOnlyMemory<byte> Data => _data.AsMemory(0, _length);

    /// <summary>The offset after the last batch, if there is one.</summary>
    public Offset End { get; private set; }

    /// <summary>Reads through the log, because a segment's file lacks its kept batches. Reads files.</summary>
    /// <param name="upTo">At most the last stable offset.</param>
    /// <exception cref="IOException"/>
    public void Fill(Partition partition, Offset upTo)
    {
        var (log, copier, cuts) = (partition.Log, new RecordsCopier(), partition.Cuts);
        for (var next = from; next < upTo && Data.Length < options.RangeBytes; )
        {
            var read = log.Read(next, upTo, options.RangeBytes - Data.Length, atLeastOneBatch: Data.IsEmpty);
            using var records = read.Records;
            if (records is null)
            {
                // Records that were deleted meanwhile need no upload.
                if (read.Fault is not (Storage.LogFault.None or Storage.LogFault.OffsetOutOfRange))
                {
                    throw new IOException($"The log cannot be read at offset {next} ({read.Fault}).");
                }

                return;
            }

            _data = records.Length > _data.Length ? GC.AllocateUninitializedArray<byte>(records.Length) : _data;
            var bytes = _data.AsMemory(_length, records.Length);
            if (copier.CopyAndCheck(partition, read, next, bytes) is { } fault)
            {
                // A fenced replica is copied again. A log without a second copy serves better as it is.
                if (
                    partition is { IsReplicated: true, Leader: not null }
                    && partition.Cuts == cuts
                    && next >= log.StartOffset
                )
                {
                    log.Fence($"A segment is damaged: {fault}.");
                }

                throw new IOException($"The local log is damaged: {fault}.");
            }

            _length += records.Length;
            for (var reader = new RecordBatchReader(bytes); reader.MoveNext(); )
            {
                End = reader.Header.NextOffset;
            }

            next = read.NextOffset;
        }
    }

    /// <summary>Makes the index, and the range's entry in the manifest. May read files.</summary>
    /// <param name="view">Its last stable offset is not below the range's end.</param>
    /// <exception cref="IOException"/>
    public RangeObjects Describe(Partition partition, ReadView view, ObjectId id, long nowMs)
    {
        var aborted = view.Aborted.Between(Offset.Max(from, partition.Log.MarkersRemovedBelow), End);
        return RangeObjects.Of(id, from, Data, aborted, options.BlockBytes, nowMs);
    }
}
