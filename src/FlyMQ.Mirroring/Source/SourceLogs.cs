using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using Ends = System.Collections.Generic.Dictionary<(string Topic, int Partition), long>;

namespace FlyMQ.Mirroring.Source;

/// <summary>Looks in a source's logs for signs that it has gone back in time.</summary>
internal static class SourceLogs
{
    /// <summary>There is no sign, but some logs could not be looked at.</summary>
    public static readonly MirrorFinding Uncompared = new(
        Findings.Busy,
        "The logs here have not been compared with the source's yet. Its changes wait for a few seconds."
    );

    /// <param name="source">It has been refreshed.</param>
    /// <param name="isMetadataProven">The source's history shows that its metadata has not gone back.</param>
    /// <returns>Null if the source's logs continue those here.</returns>
    public static async Task<MirrorFinding?> DoubtAsync(
        MirrorCluster cluster,
        SourceCluster source,
        MirrorImage mirror,
        bool isMetadataProven,
        CancellationToken cancellation
    )
    {
        if (Copying().ConvertAll(topic => topic.Name) is not [_, ..] names)
        {
            return null;
        }

        var waits = isMetadataProven ? "The groups' offsets and keys wait." : SourceHistory.AllWaits;
        var copied = await CopiedEnds.AskAsync(cluster, mirror, names, cancellation);
        // A topic that was deleted or created again says nothing of the rest, unless that goes for all.
        var listed = Copying().FindAll(topic => source.Lists(topic.Name, topic.Mirror!.SourceTopicId));
        if (listed.Count == 0 && !isMetadataProven && await source.FirstHiddenAsync(names, cancellation) is null)
        {
            return new(
                SourceHistory.WentBack,
                $"The source has none of the mirrored topics any more, so it may have lost all its data. {waits} "
                    + "Delete the topics here to follow the source as it is, or keep the copy: promote with --force."
            );
        }

        var ends = await source.AnsweredEndsAsync(listed.Select(topic => topic.Name), cancellation);
        return CutIn(listed, waits)
            ?? ShrunkIn(copied, ends, waits)
            ?? (AreCompared(listed, copied, ends) ? null : Uncompared);

        List<TopicImage> Copying()
        {
            var image = cluster.Node.Metadata.Image;
            var topics = image.Mirrors.GetValueOrDefault(mirror.Name)?.TopicsIn(image) ?? [];
            return topics.FindAll(topic => !topic.Mirror!.IsPromoting);
        }
    }

    private static MirrorFinding? CutIn(List<TopicImage> topics, string waits) =>
        topics
            .Where(topic => topic.Mirror!.Partitions.Values.Any(p => p.Stop?.Kind == MirrorStopKind.LogCut))
            .Select(topic => topic.Name)
            .Min(StringComparer.Ordinal)
            is { } name
            ? new(
                SourceHistory.WentBack,
                $"The source's log of {name} was cut, so it may have gone back to a backup. {waits} "
                    + $"Delete {name} here to follow the source as it is, or keep the copy: promote with --force.",
                name
            )
            : null;

    /// <param name="copied">Asked for before the ends.</param>
    private static MirrorFinding? ShrunkIn(CopiedEnds copied, Ends ends, string waits) =>
        ends.Keys.Where(key => copied.Of(key.Topic, key.Partition)?.Copied > ends[key]).Take(1).ToList()
            is [var (topic, partition)]
            ? new("log_in_doubt", $"Partition {partition} of {topic} has less at the source than here. {waits}", topic)
            : null;

    // A log that was cut may have grown again, which only a leader's proof shows. One that keeps failing holds nothing back
    // while others are copied.
    private static bool AreCompared(List<TopicImage> topics, CopiedEnds copied, Ends ends)
    {
        var leaders = (
            from topic in topics
            from index in Enumerable.Range(0, topic.Partitions.Length)
            let led = copied.Of(topic.Name, index)
            where topic.Mirror![index].Stop is null && led is not { Copied: 0 }
            select ends.ContainsKey((topic.Name, index)) ? led : null
        ).ToList();
        return !leaders.Exists(led => led is null or { IsFollowing: false, Error: null })
            && (leaders.Count == 0 || leaders.Exists(led => led!.Error is null));
    }
}
