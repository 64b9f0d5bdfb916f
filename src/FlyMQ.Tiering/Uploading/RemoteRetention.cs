using System.Collections.Immutable;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Tiering.Uploading;

/// <summary>Which ranges a topic's retention no longer keeps. Pure.</summary>
internal static class RemoteRetention
{
    /// <param name="localBytes">Of the records after the tiered end, so that each offset counts once.</param>
    /// <param name="nowMs">The earliest that the time of day may be.</param>
    /// <param name="rangesOf">Opens a page; null if it is not in memory.</param>
    /// <returns>The start, and the bytes of the ranges that stay. Null if a page was lacking.</returns>
    public static (Offset Start, long Bytes)? Plan(
        Manifest manifest,
        Offset start,
        long localBytes,
        LogConfig config,
        long nowMs,
        Func<ManifestEntry, ImmutableArray<ManifestEntry>?> rangesOf
    )
    {
        var left = new Stack<ManifestEntry>(manifest.Entries.Reverse());
        var bytes = manifest.Entries.Sum(entry => entry.Bytes);
        var hasLimit = config.Delete && (config.RetentionMs >= 0 || config.RetentionBytes >= 0);
        while (left.TryPop(out var oldest))
        {
            var isTooOld = config.RetentionMs >= 0 && oldest.RetainedFromMs < nowMs - config.RetentionMs;
            var isTooMuch = config.RetentionBytes >= 0 && bytes + localBytes - oldest.Bytes >= config.RetentionBytes;
            if (oldest.End <= start || (config.Delete && (isTooOld || isTooMuch)))
            {
                (start, bytes) = (Offset.Max(start, oldest.End), bytes - oldest.Bytes);
            }
            else if (!oldest.IsPage || (!hasLimit && oldest.Base >= start))
            {
                break;
            }
            else if (rangesOf(oldest) is { } ranges)
            {
                foreach (var range in ranges.Reverse())
                {
                    left.Push(range);
                }
            }
            else
            {
                return null;
            }
        }

        return (start, bytes);
    }
}
