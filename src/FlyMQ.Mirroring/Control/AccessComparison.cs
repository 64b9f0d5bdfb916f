using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Mirroring.Source;
using FlyMQ.Protocol.Messages.Transactions;

namespace FlyMQ.Mirroring.Control;

/// <summary>The part of a <see cref="Comparison"/> about access rules, users and quotas.</summary>
public sealed class AccessComparison(MirrorCluster cluster, MirrorImage mirror, ClusterImage image, Findings findings)
{
    /// <summary>More do not fit into <see cref="AclLimits.Bytes"/>.</summary>
    public const int MaxRules = 100_000;

    /// <summary>The source's rules that can be copied.</summary>
    public IReadOnlyCollection<AclRule> SourceAcls { get; private set; } = [];

    /// <summary>Null if no rule has to change.</summary>
    public CopyMirroredAcls? Acls { get; private set; }

    /// <summary>Rules are to be copied, but could not be read or are refused.</summary>
    public bool LacksAcls { get; private set; }

    /// <summary>One without credentials is deleted.</summary>
    public List<UserImage> Users { get; } = [];

    public List<QuotaChange> Quotas { get; } = [];

    public bool IsEmpty => Acls is null && Users.Count + Quotas.Count == 0;

    /// <summary>A measure of the work, in topics.</summary>
    public int Size { get; private set; }

    /// <summary>Whether the mirror can remember what its source has.</summary>
    public bool Remembers => MetadataVersions.Of(image) >= MetadataVersions.MirroredAccess;

    /// <param name="coming">The topics that the mirror is about to create.</param>
    public async Task ReadAsync(SourceCluster source, IEnumerable<string> coming, CancellationToken cancellation)
    {
        if (mirror is { IsPromoted: false, Settings.CopiesAcls: true })
        {
            LacksAcls = true;
            await findings.TryAsync(async () =>
                await CompareAclsAsync(await source.AclsAsync(image.ClusterIdText, cancellation), coming, cancellation)
            );
        }

        if (mirror is { IsPromoted: false, Settings.CopiesUsers: true })
        {
            await findings.TryAsync(async () =>
            {
                var users = await source.VerifiersAsync(image.ClusterIdText, cancellation);
                Size += users.Length / 10;
                Users.AddRange(UserRules.Compare(users, image, mirror, new(image, mirror, [], [], []), findings));
            });
        }

        if (mirror is { IsPromoted: false, Settings.CopiesQuotas: true })
        {
            await findings.TryAsync(async () =>
                CompareQuotas(AccessRules.Quotas(await source.QuotasAsync(cancellation), findings))
            );
        }
    }

    private async Task CompareAclsAsync(List<AclRule> told, IEnumerable<string> coming, CancellationToken cancellation)
    {
        if (AccessRules.Acls(told, findings) is not { } source)
        {
            return;
        }

        var (groups, missing) = source.Any(rule => rule.ResourceType == AclResourceType.Group)
            ? await cluster.Nodes.GroupsAsync(cancellation)
            : ([], []);
        if (missing.Count > 0)
        {
            // The groups of a node that does not answer keep their rules.
            var named = mirror.Acls.Where(rule => rule.ResourceType == AclResourceType.Group && !rule.IsPattern());
            var topics = mirror.TopicIds.Take(1).Select(id => image.TopicsById[id].Name);
            groups.AddRange(named.Select(rule => new LocalGroup(rule.ResourceName, Members: 0, [.. topics])));
        }

        var scope = new RuleScope(image, mirror, new LocalNames(image, mirror, coming, groups, []));
        var maxBytes = cluster.Node.Work.AclBytes;
        var wanted = scope.Wanted(source, Remembers ? scope.HoldsNow : _ => true, findings, maxBytes / 2);
        (SourceAcls, Size) = (source, Size + ((told.Count + groups.Count + (wanted?.Count ?? MaxRules)) / 10));
        if (wanted is null)
        {
            findings.Problem("acls_refused", $"No rules are copied, because they would be more than {MaxRules}.");
            return;
        }

        if (Remembers && source.Count(rule => !wanted.Contains(rule)) is > 0 and var waiting)
        {
            findings.Note(
                "acls_by_name",
                $"Until the promotion, rules with patterns or about transactional ids hold only for the mirror's topics and groups, by name ({waiting})."
            );
        }

        scope.NoteDifferences(source, wanted, findings);
        var (added, removed) = scope.ChangesTo(wanted);
        var known = mirror.Access.Rules;
        var change = Remembers
            ? new SourceAclChange(mirror.Promoted.Count, [.. source.Except(known).Order()], [.. known.Except(source)])
            : null;
        LacksAcls = false;
        if (added.Count + removed.Count > 0 || change is { Added.IsEmpty: false } or { Removed.IsEmpty: false })
        {
            Acls = new(Guid.NewGuid(), mirror.Id, [.. added], [.. removed], maxBytes) { Source = change };
        }
    }

    private void CompareQuotas(List<QuotaChange> source)
    {
        Size += source.Count / 10;
        foreach (var quota in source)
        {
            var last = Remembers ? mirror.Access.QuotasOf(quota.Entity) : image.QuotasOf(quota.Entity);
            if (quota.Values.Any(value => !last.TryGetValue(value.Key, out var known) || known != value.Value))
            {
                Quotas.Add(quota);
            }

            if (Remembers && CopyMirroredQuotas.Following(image, mirror, quota).Values.Length < quota.Values.Length)
            {
                findings.Note(
                    "quota_differs",
                    $"A quota of {quota.Entity} was set or removed here. It follows again once it has the source's value."
                );
            }
        }
    }
}
