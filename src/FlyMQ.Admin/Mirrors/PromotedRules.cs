using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Rules;
using FlyMQ.Protocol.Messages.Transactions;

namespace FlyMQ.Admin.Mirrors;

/// <summary>Decides on access rules when topics are promoted.</summary>
internal static class PromotedRules
{
    /// <summary>The rules that a promotion puts in force, by what the mirror remembers. Null if there are none.</summary>
    /// <param name="topics">Null for the whole mirror.</param>
    public static async Task<CopyMirroredAcls?> OfAsync(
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

        var (groups, missing) = await call.Cluster.Mirrors.Nodes.GroupsAsync(call.Aborted);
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
        var names = new LocalNames(image, mirror, [], groups, ids.Except(ofSource));
        var scope = new RuleScope(image, mirror, names);
        var promoting = topics?.Order(StringComparer.Ordinal).ToArray();
        var mayHold = promoting is null ? _ => true : scope.HoldsWith(source, promoting);
        var maxBytes = promoting is null ? long.MaxValue : call.Cluster.Mirrors.Node.Work.AclBytes / 2;
        if (scope.Wanted(source, mayHold, warnings, maxBytes, promoting) is not { } wanted)
        {
            warnings.Note(
                "acls_refused",
                $"The rules stay as they are, because they would be more than {AccessComparison.MaxRules}."
            );
            return null;
        }

        scope.NoteDifferences(source, wanted, warnings);
        var (added, removed) = scope.ChangesTo(wanted);
        // The memory of the source's rules is counted already, and no bound may stop a promotion.
        return added.Count + removed.Count == 0
            ? null
            : new CopyMirroredAcls(Guid.Empty, mirror.Id, [.. added], [.. removed], long.MaxValue);
    }
}
