using FlyMQ.Client.Brokers;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Mirroring.Source;
using FlyMQ.Partitions;
using Ends = System.Collections.Generic.Dictionary<(string Topic, int Partition), long>;

namespace FlyMQ.Mirroring.Control;

/// <summary>The savepoint of a partition at a source that is a copy itself. Its promotion may withdraw the transactions beyond it.</summary>
/// <param name="LogEnd">The end of its log there.</param>
public readonly record struct SourceSavepoint(long Stable, long End, bool IsProven, long LogEnd);

/// <summary>Reads from a source what a proof of whole transactions needs.</summary>
public static class SavepointReads
{
    /// <summary>
    /// The ends of all partitions that a mirror has yet to copy, also of those that it has not created yet. A transaction or
    /// a group may have written to any of them.
    /// </summary>
    /// <param name="source">It has just been refreshed.</param>
    /// <param name="except">Topics that are left out.</param>
    public static Task<Ends> WantedEndsAsync(
        this SourceCluster source,
        ClusterImage image,
        MirrorImage mirror,
        IEnumerable<string> except,
        CancellationToken cancellation
    )
    {
        var own = mirror
            .TopicIds.Select(id => image.TopicOrNull(id)!)
            .Where(topic => topic is { Mirror.IsPromoting: false })
            .ExceptBy(except, topic => topic.Name)
            .ToList();
        var isNew = TopicRules.NewNames(mirror);
        var coming = source
            .Topics.Values.Where(topic => !topic.IsInternal && isNew(topic.Name!))
            .Select(topic => topic.Name!)
            .Where(name => image.TopicOrNull(name) is null && image.CollidingTopic(name) is null);
        return EndsAsync(source, own, [.. coming], cancellation);
    }

    /// <summary>Only the partitions with transactions that the source itself still copies.</summary>
    public static async Task<Dictionary<(string Topic, int Partition), SourceSavepoint>> SavepointsAsync(
        this SourceCluster source,
        IEnumerable<TopicImage> mirrored,
        CancellationToken cancellation
    )
    {
        var names = mirrored.Where(t => source.Lists(t.Name, t.Mirror!.SourceTopicId)).Select(topic => topic.Name);
        var answers = await source.ListOffsetsAsync(names, ListOffsetsTimestamp.Latest, cancellation);
        return answers
            .Where(answer => answer.Value.SavedEnd >= 0)
            .ToDictionary(
                answer => answer.Key,
                answer => new SourceSavepoint(
                    answer.Value.SavedStable,
                    answer.Value.SavedEnd,
                    !answer.Value.IsUnproven,
                    answer.Value.Offset
                )
            );
    }

    private static async Task<Ends> EndsAsync(
        SourceCluster source,
        List<TopicImage> own,
        List<string> coming,
        CancellationToken cancellation
    )
    {
        // Such a topic takes records, unlike a deleted one.
        if (await source.FirstHiddenAsync(own.Select(topic => topic.Name), cancellation) is { } hidden)
        {
            throw new RefusedException(
                Refusal.Authorization,
                $"The groups' offsets wait, because the mirror's user may not describe {hidden}, which may have their output. "
                    + "Give it that right, or delete the topic here."
            );
        }

        var ends = await source.ReachableEndsAsync(own, cancellation);
        return ends.Concat(await source.OffsetsAsync(coming, ListOffsetsTimestamp.Latest, cancellation)).ToDictionary();
    }
}
