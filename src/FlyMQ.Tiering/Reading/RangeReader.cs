using FlyMQ.Partitions;
using FlyMQ.Partitions.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Reading;

/// <summary>Reads a partition's batches from the cache, one block at a time, and fetches the next ones ahead.</summary>
internal sealed class RangeReader(Partition partition, NodeTiers tiers, CachedObjects objects, Manifest manifest)
{
    private const int MaxAhead = 16;

    /// <summary>Null if <see cref="CachedObjects.IsIncomplete"/>.</summary>
    public RemoteRead? Read(Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch)
    {
        var range = objects.Ranges(manifest, entry => entry.End > from).FirstOrDefault();
        if (!objects.IsIncomplete && !(range?.Base <= from))
        {
            var gap = new ObjectStoreException(ObjectFault.Damaged, $"The manifest has no range with offset {from}.");
            tiers.Parts.Events.Failed(TierWork.Download, gap, partition);
            return new RemoteRead(ErrorCode.KafkaStorageError);
        }

        if (range is null || objects.IndexOf(range) is not { } index)
        {
            return null;
        }

        var place = index.PlaceOf(from);
        if (objects.BlockOf(range, index, place) is not var (bytes, entry, isFirstRead))
        {
            return null;
        }

        var (start, length, next) = Slice(bytes, from, upTo, maxBytes, atLeastOneBatch);
        var records = length == 0 ? null : new CachedRecords(tiers.Cache, entry, bytes, start, length);
        if (isFirstRead)
        {
            FetchAhead(index.Blocks[place].End, entry.Ahead);
        }

        return new RemoteRead(ErrorCode.None, IsLoading: false, records, next, index.AbortedBetween(from, next));
    }

    private static (int Start, int Length, Offset Next) Slice(
        byte[] block,
        Offset from,
        Offset upTo,
        int maxBytes,
        bool atLeastOneBatch
    )
    {
        var (start, length, next) = (0, 0, from);
        for (var reader = new RecordBatchReader(block); reader.MoveNext() && reader.Header.NextOffset <= upTo; )
        {
            var size = reader.Header.SizeInBytes;
            if (reader.Header.NextOffset <= from)
            {
                start += size;
            }
            else if (length + size <= maxBytes || (length == 0 && atLeastOneBatch))
            {
                (length, next) = (length + size, reader.Header.NextOffset);
            }
            else
            {
                break;
            }
        }

        return (start, length, next);
    }

    // Each block that is read doubles the distance, so a reader of one record costs two blocks.
    private void FetchAhead(Offset from, int blocks)
    {
        var (ahead, localStart) = (new CachedObjects(partition, tiers, isPrefetch: true), partition.Log.StartOffset);
        var further = Math.Min(2 * blocks, MaxAhead);
        foreach (var range in ahead.Ranges(manifest, entry => entry.End > from))
        {
            if (blocks == 0 || from >= localStart || ahead.IndexOf(range) is not { } index)
            {
                return;
            }

            for (
                var place = index.PlaceOf(from);
                place < index.Blocks.Length && blocks > 0 && from < localStart;
                place++
            )
            {
                _ = ahead.BlockOf(range, index, place, further);
                (from, blocks) = (index.Blocks[place].End, blocks - 1);
            }
        }
    }
}
