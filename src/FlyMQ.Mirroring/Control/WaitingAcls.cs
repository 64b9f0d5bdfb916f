using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Mirroring.Rules;

namespace FlyMQ.Mirroring.Control;

/// <summary>
/// The rules that a promotion of this cluster's mirrors would put in force. A mirror of this cluster gets them with those
/// that hold, so the end of a chain has the patterns and the transactional ids. Safe to use from any thread.
/// </summary>
internal sealed class WaitingAcls(MirrorCluster cluster)
{
    private ClusterImage Image => cluster.Node.Metadata.Image;

    /// <param name="asker">The id of the mirror's cluster. Its own rules do not return to it.</param>
    public async Task<List<AclRule>> ForAsync(string asker, CancellationToken cancellation)
    {
        var coversGroups = Image
            .Mirrors.Values.Where(IsTold)
            .Any(mirror => mirror.Access.Rules.Any(rule => rule.ResourceType == AclResourceType.Group));
        var (groups, _) = coversGroups
            ? await cluster.Nodes.GroupsAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.ForceYielding)
            : ([], []);
        return Of(Image, IsTold, groups);

        bool IsTold(MirrorImage mirror) =>
            mirror is { IsPromoted: false, Access.Rules.IsEmpty: false } && mirror.SourceClusterId != asker;
    }

    private static List<AclRule> Of(
        ClusterImage image,
        Func<MirrorImage, bool> isTold,
        IEnumerable<LocalGroup> groups
    ) => [.. image.Mirrors.Values.Where(isTold).SelectMany(mirror => Of(mirror, image, groups))];

    private static List<AclRule> Of(MirrorImage mirror, ClusterImage image, IEnumerable<LocalGroup> groups)
    {
        // The mirror's user may list no transactional ids, so this cluster's own are known by their rules.
        var ids = image
            .Acls.Where(rule => rule.ResourceType == AclResourceType.TransactionalId && rule.LetsWork())
            .Where(rule => !mirror.Access.Rules.Contains(rule) && !AclOwners.IsCopied(image, rule))
            .Select(rule => rule.ResourceName);
        var scope = new RuleScope(image, mirror, new LocalNames(image, mirror, [], groups, ids.Distinct()));
        return scope.Wanted(mirror.Access.Rules, _ => true, new()) is { } wanted ? scope.ChangesTo(wanted).Added : [];
    }
}
