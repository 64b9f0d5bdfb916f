using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;

namespace FlyMQ.Mirroring.Source;

/// <summary>
/// Finds out whether a source has gone back in time, as to a backup. Its logs show that, and its groups, rules, users, keys
/// and schemas are then as old as they are. So a round asks this after it has read, and before it changes anything.
/// </summary>
public static class SourceHistory
{
    /// <summary>A cut is stored, so waiting does not help.</summary>
    public const string WentBack = "source_went_back";

    private const string Waits = "The source's offsets, keys, rules, users and schemas wait.";

    /// <inheritdoc cref="DoubtAsync"/>
    /// <returns>False, and a problem, if nothing may be taken.</returns>
    public static async Task<bool> IsSoundAsync(
        MirrorCluster cluster,
        SourceCluster? source,
        MirrorImage mirror,
        Findings findings,
        CancellationToken cancellation
    )
    {
        var doubt = await DoubtAsync(cluster, source, mirror, cancellation);
        findings.AddRange(doubt is null ? [] : [doubt], []);
        return doubt is null;
    }

    /// <param name="source">It has been refreshed. Null to connect for this call.</param>
    /// <returns>Why nothing may be taken; null if it may.</returns>
    public static async Task<MirrorFinding?> DoubtAsync(
        MirrorCluster cluster,
        SourceCluster? source,
        MirrorImage mirror,
        CancellationToken cancellation
    )
    {
        var (parts, failure) = (cluster.Node, new Findings());
        MirrorFinding? doubt = null;
        if (Copying() is [_, ..] topics)
        {
            await failure.TryAsync(async () =>
            {
                using var opened = source is null ? MirrorSources.Open(mirror, cluster) : null;
                await (opened?.RefreshAsync(cancellation) ?? Task.CompletedTask);
                var asked = source ?? opened!;
                var copied = await CopiedEnds.AskAsync(cluster, mirror, topics.ConvertAll(t => t.Name), cancellation);
                // A topic that was deleted or created again says nothing of the rest.
                var listed = Copying().FindAll(topic => asked.Lists(topic.Name, topic.Mirror!.SourceTopicId));
                doubt = CutIn(listed)
                    ?? ShrunkIn(copied, await asked.ReachableEndsAsync(listed, cancellation))
                    ?? UncomparedIn(listed, copied);
            });
        }

        return failure.Problems is [var problem, ..] ? problem : doubt;

        List<TopicImage> Copying()
        {
            var image = parts.Metadata.Image;
            var ids = image.Mirrors.GetValueOrDefault(mirror.Name)?.TopicIds ?? [];
            return [.. ids.Select(id => image.TopicsById[id]).Where(topic => !topic.Mirror!.IsPromoting)];
        }
    }

    private static MirrorFinding? CutIn(List<TopicImage> topics) =>
        topics
            .Where(topic => topic.Mirror!.Partitions.Values.Any(p => p.Stop?.Kind == MirrorStopKind.LogCut))
            .Select(topic => topic.Name)
            .Min(StringComparer.Ordinal)
            is { } name
            ? new(
                WentBack,
                $"The source's log of {name} was cut, so it may have gone back to a backup. {Waits} "
                    + $"Delete {name} here to follow the source as it is, or keep the copy: promote with --force.",
                name
            )
            : null;

    /// <param name="copied">Asked for before the ends.</param>
    private static MirrorFinding? ShrunkIn(CopiedEnds copied, Dictionary<(string Topic, int Partition), long> ends) =>
        ends.Keys.Where(key => copied.Of(key.Topic, key.Partition)?.Copied > ends[key]).Take(1).ToList()
            is [var (topic, partition)]
            ? new("log_in_doubt", $"Partition {partition} of {topic} has less at the source than here. {Waits}", topic)
            : null;

    // A log that was cut may have grown again, which only a leader's proof shows. One that keeps failing holds nothing back
    // while others are copied.
    private static MirrorFinding? UncomparedIn(List<TopicImage> topics, CopiedEnds copied)
    {
        var leaders = topics
            .SelectMany(topic =>
                Enumerable
                    .Range(0, topic.Partitions.Length)
                    .Where(index => topic.Mirror![index].Stop is null)
                    .Select(index => copied.Of(topic.Name, index))
            )
            .Where(led => led is not { Copied: 0 })
            .ToList();
        return
            leaders.Exists(led => led is null or { IsFollowing: false, Error: null })
            || (leaders.Count > 0 && leaders.TrueForAll(led => led!.Error is not null))
            ? new(Findings.Busy, $"The logs here have not been compared with the source's yet. {Waits}")
            : null;
    }
}
