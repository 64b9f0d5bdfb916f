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

    /// <summary>Begins at the next record or marker, because some clients cannot get past an answer without one.</summary>
    /// <returns>Null if <see cref="CachedObjects.IsIncomplete"/>.</returns>
    public RemoteRead? Read(Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch)
    {
        var next = from;
        foreach (var range in objects.Ranges(manifest, entry => entry.End > from))
        {
            if (range.Base > next)
            {
                return Gap(next);
            }

            if (objects.IndexOf(range) is not { } index)
            {
                return null;
            }

            for (var place = index.PlaceOf(from); place < index.Blocks.Length; place++)
            {
                var block = index.Blocks[place];
                if (block.End - block.EmptyOffsets > next || block.End >= upTo)
                {
                    return Read(range, index, place, new Wish(from, upTo, maxBytes, atLeastOneBatch));
                }

                next = block.End;
            }

            next = range.End;
        }

        return objects.IsIncomplete ? null
            : next == from ? Gap(from)
            : new RemoteRead(ErrorCode.None, NextOffset: next);
    }

    private static (int Start, int Length, Offset Next, int Count) Slice(byte[] block, Wish wish)
    {
        var (start, length, next, count) = (0, 0, wish.From, 0L);
        for (var reader = new RecordBatchReader(block); reader.MoveNext() && reader.Header.NextOffset <= wish.UpTo; )
        {
            var (header, size) = (reader.Header, reader.Header.SizeInBytes);
            // The last readable batch is sent even without records, so that readers reach the end.
            var isBare = length == 0 && header.RecordCount == 0 && header.NextOffset < wish.UpTo;
            if (header.NextOffset <= wish.From || isBare)
            {
                start += size;
            }
            else if (length + size <= wish.MaxBytes || (length == 0 && wish.AtLeastOneBatch))
            {
                (length, next) = (length + size, header.NextOffset);
                count += Math.Min(header.RecordCount, next - wish.From);
            }
            else
            {
                break;
            }
        }

        return (start, length, next, (int)count);
    }

    private RemoteRead? Read(ManifestEntry range, RangeIndex index, int place, Wish wish)
    {
        if (objects.BlockOf(range, index, place) is not var (bytes, entry, isFirstRead))
        {
            return null;
        }

        var (start, length, next, count) = Slice(bytes, wish);
        var records = length == 0 ? null : new CachedRecords(tiers.Cache, entry, bytes, start, length);
        if (isFirstRead)
        {
            FetchAhead(index.Blocks[place].End, entry.Ahead);
        }

        var aborted = index.AbortedBetween(wish.From, next);
        return new RemoteRead(ErrorCode.None, IsLoading: false, records, next, aborted, count);
    }

    private RemoteRead Gap(Offset offset)
    {
        var gap = new ObjectStoreException(ObjectFault.Damaged, $"The manifest has no range with offset {offset}.");
        tiers.Parts.Events.Failed(TierWork.Download, gap, partition);
        return new RemoteRead(ErrorCode.KafkaStorageError);
    }

    // A block is known only from its index. A reader that had to wait for one would begin again with one block ahead.
    private void FetchIndexes(Offset from, Offset upTo, long blocks)
    {
        var ahead = new CachedObjects(partition, tiers, isPrefetch: true);
        foreach (var range in ahead.Ranges(manifest, entry => entry.End > from && entry.Base < upTo))
        {
            _ = ahead.IndexOf(range);
            blocks -= Math.Max(1, range.Bytes / tiers.Parts.Options.BlockBytes);
            if (blocks <= 0)
            {
                return;
            }
        }
    }

    // Each block that is read doubles the distance, so a reader of one record costs two blocks.
    private void FetchAhead(Offset from, int blocks)
    {
        var ahead = new CachedObjects(partition, tiers, isPrefetch: true);
        var localStart = Offset.Max(partition.Log.StartOffset, partition.View.LocalStartOffset);
        var further = Math.Min(2 * blocks, MaxAhead);
        FetchIndexes(from, localStart, 3 * blocks);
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

    private readonly record struct Wish(Offset From, Offset UpTo, int MaxBytes, bool AtLeastOneBatch);
}
