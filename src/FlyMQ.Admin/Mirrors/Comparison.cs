using FlyMQ.Broker;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;

namespace FlyMQ.Admin.Mirrors;

/// <summary>
/// How this cluster differs from a mirror's source, apart from records and offsets. The controller makes these changes,
/// a plan shows them, and a promotion waits until there are none.
/// </summary>
internal sealed class Comparison
{
    private Comparison(TopicChanges topics) => Topics = topics;

    public TopicChanges Topics { get; }

    public List<AclRule> AddedAcls { get; } = [];

    public List<AclRule> RemovedAcls { get; } = [];

    /// <summary>Rules are to be copied, but could not be read or are refused.</summary>
    public bool LacksAcls { get; private set; }

    public List<QuotaChange> Quotas { get; } = [];

    /// <summary>The topics, rules and quotas that were read, as a measure of the work.</summary>
    public int Size { get; private set; }

    /// <param name="source">It has been refreshed.</param>
    /// <param name="mirror">That of <paramref name="image"/>, or one that is to be created.</param>
    public static async Task<Comparison> OfAsync(
        SourceCluster source,
        MirrorImage mirror,
        ClusterImage image,
        BrokerParts parts,
        Findings findings,
        CancellationToken cancellation
    )
    {
        var configs = new ConfigRules(image, parts.Configs, hasBucket: parts.NewObjectStore is not null);
        var rules = new TopicRules(image, mirror, configs, parts.Topics.ReplicationFactor);
        var topics = await source.DescribeAsync(rules.IsWanted, cancellation);
        var comparison = new Comparison(rules.Compare(topics, findings)) { Size = topics.Count };
        if (mirror is { IsPromoted: false, Settings.CopiesAcls: true })
        {
            comparison.LacksAcls = true;
            await findings.TryAsync(async () =>
                comparison.CompareAcls(await source.AclsAsync(cancellation), mirror, image, findings)
            );
        }

        if (mirror is { IsPromoted: false, Settings.CopiesQuotas: true })
        {
            await findings.TryAsync(async () =>
                comparison.CompareQuotas(AccessRules.Quotas(await source.QuotasAsync(cancellation), findings), image)
            );
        }

        return comparison;
    }

    private void CompareAcls(List<AclRule> source, MirrorImage mirror, ClusterImage image, Findings findings)
    {
        Size += source.Count / 10;
        List<string> copied = [.. Topics.New.Select(topic => topic.Source.Name)],
            promoted = [],
            others = [];
        foreach (var topic in image.Topics.Values.Where(topic => !topic.IsInternal))
        {
            var kind =
                mirror.TopicIds.Contains(topic.Id) ? (topic.Mirror!.IsPromoting ? promoted : copied)
                : mirror.Ended.TryGetValue(topic.Name, out var end) && end == MirrorEnd.Promoted ? promoted
                : others;
            kind.Add(topic.Name);
        }

        var isSettled = AccessRules.Settled(promoted, copied);
        if (
            AccessRules.Acls(source.FindAll(r => !isSettled(r)), [.. copied, .. promoted], others, findings) is
            { } wanted
        )
        {
            LacksAcls = false;
            AddedAcls.AddRange(wanted.Where(rule => !image.Acls.Contains(rule)).Order());
            RemovedAcls.AddRange(mirror.Acls.Where(rule => !wanted.Contains(rule) && !isSettled(rule)));
        }
    }

    private void CompareQuotas(List<QuotaChange> source, ClusterImage image)
    {
        Size += source.Count / 10;
        Quotas.AddRange(
            source.Where(quota =>
                quota.Values.Any(value => image.QuotasOf(quota.Entity).GetValueOrDefault(value.Key) != value.Value)
            )
        );
    }
}
