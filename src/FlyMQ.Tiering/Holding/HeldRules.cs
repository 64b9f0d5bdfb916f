using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Uploading;

namespace FlyMQ.Tiering.Holding;

/// <summary>The rules that a <see cref="RetentionHold"/> suspends, and the records that they would take.</summary>
/// <param name="Compacts">The topic inherits compaction, which its source may not have had.</param>
/// <param name="NowMs">The earliest that the time of day may be.</param>
public sealed record HeldRules(LogConfig Config, bool Compacts, long NowMs)
{
    /// <summary>No record would go, however old and large the partition gets.</summary>
    public bool KeepAll => !Compacts && !(Config.Delete && (Config.RetentionMs >= 0 || Config.RetentionBytes >= 0));

    public static HeldRules Of(ConfigResolver node, ClusterImage image, TopicImage topic, long nowMs)
    {
        var config = node.TopicConfig(image, topic);
        return new(
            LogConfig.Default with
            {
                Delete = config.Delete,
                RetentionMs = config.RetentionMs,
                RetentionBytes = config.RetentionBytes,
            },
            config.Compact && !InheritedConfigs.AsksForCompaction(topic.Configs),
            nowMs
        );
    }

    /// <summary>Only a pass could tell what compaction removes, so all records count then.</summary>
    /// <inheritdoc cref="RemoteRetention.Plan"/>
    /// <returns>Null if a page was lacking.</returns>
    public long? Count(
        Manifest manifest,
        Offset start,
        long localBytes,
        Func<ManifestEntry, ImmutableArray<ManifestEntry>?> rangesOf
    )
    {
        var kept = Compacts
            ? manifest.End
            : RemoteRetention.Plan(manifest, start, localBytes, Config, NowMs, rangesOf)?.Start;
        return kept is { } upTo ? manifest.Entries.Sum(entry => RecordsOf(entry, upTo)) : null;

        // Retention has opened the page in which it ends.
        long RecordsOf(ManifestEntry entry, Offset end) =>
            entry.IsPage && entry.Base < end && end < entry.End && rangesOf(entry) is { } ranges
                ? ranges.Sum(range => RecordsOf(range, end))
                : Math.Clamp(Offset.Min(entry.End, end) - Offset.Max(entry.Base, start), 0, entry.Records);
    }

    /// <summary>The same for a partition that is about to be restored.</summary>
    /// <exception cref="ObjectStoreException"/>
    public async Task<long> CountAsync(Bucket bucket, TopicIdPartition partition, Manifest manifest, Offset start)
    {
        Dictionary<ObjectId, ImmutableArray<ManifestEntry>> pages = [];
        ManifestEntry? lacking = null;
        while (true)
        {
            if (Count(manifest, start, localBytes: 0, Open) is { } records)
            {
                return records;
            }

            pages[lacking!.Id] = await bucket.GetPageAsync(partition, lacking).ConfigureAwait(false);
        }

        ImmutableArray<ManifestEntry>? Open(ManifestEntry page)
        {
            lacking = page;
            return pages.TryGetValue(page.Id, out var ranges) ? ranges : null;
        }
    }
}
