using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol.Messages.Transactions;

namespace FlyMQ.Admin.Mirrors;

/// <summary>The part of a <see cref="Comparison"/> about access rules, users and quotas.</summary>
internal sealed class AccessComparison(AdminCluster cluster, MirrorImage mirror, ClusterImage image, Findings findings)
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

    /// <summary>The rules that a promotion puts in force, by what the mirror remembers. Null if there are none.</summary>
    /// <param name="topics">Null for the whole mirror.</param>
    public static async Task<CopyMirroredAcls?> OfPromotionAsync(
        AdminCall call,
        MirrorImage asked,
        IEnumerable<string>? topics,
        Findings warnings
    )
    {
        if (call.Image.Mirrors.GetValueOrDefault(asked.Name) is not { Access.Rules.IsEmpty: false })
        {
            return null;
        }

        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.Groups));
        var (lists, _) = await call.Kafka.AskEachAsync(new ListTransactionsRequest());
        var image = call.Image;
        var mirror = image.Mirrors.GetValueOrDefault(asked.Name, asked);
        var source = mirror.Access.Rules;
        if (missing.Count > 0)
        {
            warnings.Note(
                "acls_unchecked",
                $"The source's rules may cover groups and transactional ids of node {missing[0]}, which does not answer."
            );
        }

        if (
            source.Any(rule => rule.ResourceType == AclResourceType.TransactionalId)
            && !call.May(AclOperation.Describe, Resource.TransactionalId(AclRule.Wildcard))
        )
        {
            warnings.Note(
                "acls_unchecked",
                "The source's rules may cover transactional ids of this cluster that you may not describe."
            );
        }

        // An id that one of the source's rules allows here, or has allowed, is that of an application which has moved.
        string[] ids =
        [
            .. lists
                .SelectMany(list => list.Response.TransactionStates.Select(state => state.TransactionalId))
                .Order(StringComparer.Ordinal),
        ];
        var ofSource = source
            .Where(image.Acls.Contains)
            .Union(Handover.ReturningRules(mirror.Access))
            .Where(rule =>
                rule.ResourceType == AclResourceType.TransactionalId && rule.LetsWork() && !rule.IsWildcard()
            )
            .SelectMany(rule => rule.Among(ids));
        var names = new LocalNames(image, mirror, [], reports.SelectMany(r => r.Groups!), ids.Except(ofSource));
        var scope = new RuleScope(image, mirror, names);
        var mayHold = topics is null ? _ => true : scope.HoldsWith(source, [.. topics.Order(StringComparer.Ordinal)]);
        HashSet<AclRule> wanted = [.. scope.Wanted(source, mayHold).Take(MaxRules + 1)];
        if (wanted.Count > MaxRules)
        {
            warnings.Note("acls_refused", $"The rules stay as they are, because they would be more than {MaxRules}.");
            return null;
        }

        scope.NoteDifferences(source, wanted, warnings);
        var (added, removed) = scope.ChangesTo(wanted);
        // The memory of the source's rules is counted already, and no bound may stop a promotion.
        return added.Count + removed.Count == 0
            ? null
            : new CopyMirroredAcls(Guid.Empty, mirror.Id, [.. added], [.. removed], long.MaxValue);
    }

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

        var (reports, missing) = source.Any(rule => rule.ResourceType == AclResourceType.Group)
            ? await cluster.ReportsAsync(new ReportRequest(ReportKind.Groups), cancellation)
            : ([], []);
        var groups = reports.SelectMany(report => report.Groups!).ToList();
        if (missing.Count > 0)
        {
            // The groups of a node that does not answer keep their rules.
            var named = mirror.Acls.Where(rule => rule.ResourceType == AclResourceType.Group && !rule.IsPattern());
            var topics = mirror.TopicIds.Take(1).Select(id => new LagReport(image.TopicsById[id].Name, Lags.None));
            groups.AddRange(named.Select(rule => new GroupReport(rule.ResourceName, Members: 0, [.. topics])));
        }

        var scope = new RuleScope(image, mirror, new LocalNames(image, mirror, coming, groups, []));
        var maxBytes = cluster.Backend.Parts.Work.AclBytes;
        HashSet<AclRule> wanted = [.. scope.Wanted(source, Remembers ? scope.HoldsNow : _ => true).Take(MaxRules + 1)];
        if (wanted.Count > MaxRules || wanted.Sum(rule => rule.Bytes) > maxBytes / 2)
        {
            findings.Note(
                "acls_as_patterns",
                "The rules would be too many by name. So their patterns hold, until a round finds that one covers what is not the mirror's."
            );
            wanted =
            [
                .. scope
                    .Wanted(source, r =>
                        r.ResourceType != AclResourceType.TransactionalId || !Remembers || scope.HoldsNow(r)
                    )
                    .Take(MaxRules + 1),
            ];
        }

        (SourceAcls, Size) = (source, Size + ((told.Count + groups.Count + wanted.Count) / 10));
        if (wanted.Count > MaxRules)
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
