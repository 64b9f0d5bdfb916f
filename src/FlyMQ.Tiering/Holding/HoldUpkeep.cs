using FlyMQ.Base.Clocks;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Tiering.Reading;

namespace FlyMQ.Tiering.Holding;

/// <summary>
/// A leader's work for partitions with a <see cref="RetentionHold"/>: counts the records that would go, and ends a hold
/// under which no restored record could ever go. The node's upkeep owns it.
/// </summary>
internal sealed class HoldUpkeep(NodeTiers tiers)
{
    private const int ChangesOfCommand = 2000;

    private readonly TierParts _parts = tiers.Parts;
    private Dictionary<TieredLog, Counted> _counts = [];

    /// <summary>Whether a log must not be compacted, although its configuration says so.</summary>
    public static bool StopsCompaction(TieredLog log, TierParts parts) =>
        log is { Pointer.Hold: not null, Partition.Log.Config.Compaction: not null }
        && !(
            parts.Image().TopicOrNull(log.Partition.Id.TopicId) is { } topic
            && InheritedConfigs.AsksForCompaction(topic.Configs)
        );

    /// <summary>The next round proposes again what has failed.</summary>
    public async Task RunOnceAsync(IEnumerable<TieredLog> led)
    {
        foreach (var piece in Plan(led).Chunk(ChangesOfCommand))
        {
            await _parts.ProposeAsync(new ChangeRetentionHolds(_parts.NewId(), [.. piece])).ConfigureAwait(false);
        }
    }

    private List<HoldChange> Plan(IEnumerable<TieredLog> led)
    {
        List<HoldChange> changes = [];
        (var former, _counts) = (_counts, []);
        var (records, example) = (0L, "");
        foreach (var log in led)
        {
            if (log.Pointer is not { Hold: { } hold } pointer)
            {
                continue;
            }

            // The operator agrees to all that may go, also while the clock is in doubt.
            var nowMs = TimeOfDay.Of(_parts.Time).LatestMs;
            var rules = new HeldRules(log.Partition.Log.Config, StopsCompaction(log, _parts), nowMs);
            if ((rules.KeepAll && log.Partition.Mirror is null) || pointer.Start >= hold.End)
            {
                changes.Add(new HoldChange(log.Partition.Id, Records: null));
                continue;
            }

            var counted = _counts[log] = Count(log, pointer, rules, former.GetValueOrDefault(log));
            if (
                counted.Records is { } expired
                && Math.Max(expired, log.SourceStart - pointer.Start) is var count
                && count != hold.Records
            )
            {
                changes.Add(new HoldChange(log.Partition.Id, count));
            }

            (records, example) = (records + hold.Records, hold.Records > 0 ? log.Partition.Topic : example);
        }

        tiers.HoldWarning =
            records == 0
                ? null
                : $"Retention would take {records} record(s) of restored topics, such as {example}, and waits for your "
                    + "consent. See: flymq-cli tiering status";
        return changes;
    }

    private Counted Count(TieredLog log, TierPointer pointer, HeldRules rules, Counted? last)
    {
        var nowMs = _parts.MonotonicMs();
        if (last is not null && (last.Config, last.Start) == (rules.Config, pointer.Start) && nowMs < last.NextMs)
        {
            return last;
        }

        var objects = new CachedObjects(log.Partition, tiers);
        var records = log.RecentManifestOf(pointer, objects) is { } manifest
            ? rules.Count(manifest, pointer.Start, log.Partition.Log.BytesFrom(manifest.End), objects.RangesOf)
            : null;
        var isLoading = records is null && objects.Failure is null;
        return new(rules.Config, pointer.Start, records, nowMs + (isLoading ? 0 : _parts.Options.RetentionIntervalMs));
    }

    /// <param name="Records">Null while an object is lacking.</param>
    private sealed record Counted(LogConfig Config, Offset Start, long? Records, long NextMs);
}
