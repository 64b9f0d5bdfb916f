using FlyMQ.Metadata;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Control;

/// <summary>
/// How this cluster differs from a mirror's source, apart from records and offsets. The controller makes these changes,
/// a plan shows them, and a promotion waits until there are none.
/// </summary>
public sealed class Comparison
{
    private Comparison(TopicChanges topics, AccessComparison access) => (Topics, Access) = (topics, access);

    public TopicChanges Topics { get; }

    public AccessComparison Access { get; }

    /// <summary>Whether anything of the source would be taken.</summary>
    public bool HasChanges => !Access.IsEmpty || Topics.New.Count + Topics.Grown.Count + Topics.Configured.Count > 0;

    /// <summary>The topics, rules, users and quotas that were read, as a measure of the work.</summary>
    public int Size { get; private init; }

    /// <param name="source">It has been refreshed.</param>
    /// <param name="mirror">That of <paramref name="image"/>, or one that is to be created.</param>
    public static async Task<Comparison> OfAsync(
        SourceCluster source,
        MirrorImage mirror,
        ClusterImage image,
        MirrorCluster cluster,
        Findings findings,
        CancellationToken cancellation
    )
    {
        var parts = cluster.Node;
        var configs = new ConfigRules(image, parts.Configs, hasBucket: cluster.Core.Backups?.HasBucket == true);
        var rules = new TopicRules(image, mirror, configs, cluster.Core.Settings.Topics.ReplicationFactor);
        var topics = await source.DescribeAsync(rules.IsWanted, cancellation);
        var (changes, access) = (
            rules.Compare(topics, findings),
            new AccessComparison(cluster, mirror, image, findings)
        );
        await access.ReadAsync(source, changes.New.Select(topic => topic.Source.Name), cancellation);
        return new Comparison(changes, access) { Size = topics.Count + access.Size };
    }
}
