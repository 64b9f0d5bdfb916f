using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Reading;

/// <summary>
/// Finds a partition's tiered records by their time. It descends from the manifest to one block, by the greatest
/// timestamps. A result counts only if the attempt is not <see cref="CachedObjects.IsIncomplete"/>.
/// </summary>
/// <param name="from">Earlier records are deleted.</param>
/// <param name="maxBytes">The memory that a batch's codec may take.</param>
internal sealed class RangeSearch(CachedObjects objects, Manifest manifest, Offset from, long maxBytes)
{
    /// <summary>The place of a record's batch, as far as the manifest tells: its time is interpolated.</summary>
    public static BatchPlace? Estimate(Manifest manifest, Offset offset)
    {
        if (manifest.Entries.FirstOrDefault(entry => entry.End > offset) is not { } holder || holder.Base > offset)
        {
            return null;
        }

        var share = (double)(offset - holder.Base) / Math.Max(1, holder.End - 1 - holder.Base);
        var firstMs = holder.FirstTimestampMs < 0 ? holder.MaxTimestampMs : holder.FirstTimestampMs;
        var timeMs = firstMs + (long)(share * (holder.MaxTimestampMs - firstMs));
        return new BatchPlace(offset, offset + 1, timeMs, holder.IsPage ? timeMs : holder.RetainedFromMs);
    }

    /// <exception cref="SearchMemoryException"/>
    public TimestampedOffset? FindByTimestamp(long timestampMs, Offset upTo)
    {
        bool IsWanted(ManifestEntry entry) =>
            entry.End > from && entry.Base < upTo && entry.MaxTimestampMs >= timestampMs;

        foreach (var range in objects.Ranges(manifest, IsWanted))
        {
            var index = objects.IndexOf(range);
            for (var place = index?.PlaceOf(from) ?? 0; place < index?.Blocks.Length && !objects.IsIncomplete; place++)
            {
                if (place > 0 && index.Blocks[place - 1].End >= upTo)
                {
                    return null;
                }

                if (
                    index.Blocks[place].MaxTimestampMs >= timestampMs
                    && Walk(range, index, place, timestampMs, true) is { } found
                )
                {
                    return found.Offset < upTo ? found : null;
                }
            }

            if (objects.IsIncomplete)
            {
                break;
            }
        }

        return null;
    }

    /// <exception cref="SearchMemoryException"/>
    public TimestampedOffset? FindMaxTimestamp() =>
        Greatest(manifest.Entries) is var greatestMs && !objects.IsIncomplete
            ? FindByTimestamp(greatestMs, manifest.End)
            : null;

    // An entry that reaches below the start may have its greatest timestamp from a deleted record.
    private long Greatest(IEnumerable<ManifestEntry> entries) =>
        entries
            .Where(entry => entry.End > from)
            .Select(entry =>
                entry.Base >= from ? entry.MaxTimestampMs
                : entry.IsPage ? Greatest(objects.RangesOf(entry) ?? [])
                : GreatestOfCut(entry)
            )
            .DefaultIfEmpty(-1)
            .Max();

    private long GreatestOfCut(ManifestEntry range)
    {
        if (objects.IndexOf(range) is not { } index)
        {
            return -1;
        }

        var place = index.PlaceOf(from);
        var ofCutBlock = Walk(range, index, place, timestampMs: -1, takesFirst: false)?.TimestampMs ?? -1;
        return index.Blocks.Skip(place + 1).Select(block => block.MaxTimestampMs).Append(ofCutBlock).Max();
    }

    /// <summary>Among a block's records that are as late as a time: the first, or else the latest.</summary>
    private TimestampedOffset? Walk(ManifestEntry range, RangeIndex index, int place, long timestampMs, bool takesFirst)
    {
        TimestampedOffset? found = null;
        for (var reader = new RecordBatchReader(objects.BlockOf(range, index, place)?.Bytes); reader.MoveNext(); )
        {
            var header = reader.Header;
            if (header.NextOffset <= from || Math.Max(-1, header.MaxTimestamp) < timestampMs)
            {
                continue;
            }

            using var records = new RecordWalker(
                new ReadOnlySequence<byte>(reader.Current),
                header,
                long.MaxValue,
                maxCodecBytes: maxBytes
            );
            while (records.MoveNext())
            {
                var offset = header.BaseOffset + records.OffsetDelta;
                var timeMs =
                    header.TimestampType == TimestampType.LogAppendTime
                        ? header.MaxTimestamp
                        : Math.Max(-1, header.BaseTimestamp + records.TimestampDelta);
                if (offset >= from && timeMs >= timestampMs && !(found?.TimestampMs >= timeMs))
                {
                    found = new TimestampedOffset(offset, timeMs, header.LeaderEpoch);
                    if (takesFirst)
                    {
                        return found;
                    }
                }
            }

            if (records.Fault != RecordBatchFault.None)
            {
                throw records.Fault == RecordBatchFault.DecompressionLimitExceeded
                    ? new SearchMemoryException(maxBytes)
                    : new IOException($"The tiered batch at offset {header.BaseOffset} is damaged: {records.Fault}.");
            }
        }

        return found;
    }
}
