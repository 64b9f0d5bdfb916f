using FlyMQ.Base.Text;
using FlyMQ.Coordination;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Groups;

/// <summary>Decides on deletions of the positions that a mirror has copied. Runs in the group's shard.</summary>
public static class FollowingGroup
{
    /// <summary>
    /// Refuses what the mirror's next round would undo. A deletion that includes a position which was changed here is
    /// allowed, because it lets that follow again.
    /// </summary>
    /// <param name="isDeleted">Chooses positions by topic and partition.</param>
    /// <returns>Why they cannot be deleted; null if they can.</returns>
    public static string? RefusalOfDeletion(
        GroupShard shard,
        ClusterImage image,
        string groupId,
        Func<string, int, bool> isDeleted
    )
    {
        if (image.Mirrors.IsEmpty)
        {
            return null;
        }

        var mirrored = PositionsOf(shard, image, groupId)
            .Where(p => p.Topic is { Mirror.IsPromoting: false } && isDeleted(p.Topic.Name, p.Partition))
            .ToList();
        var mirrors = mirrored.Select(p => p.Topic!.Mirror!.Mirror).Distinct();
        return
            mirrored.TrueForAll(p => p.IsCopied) && mirrors.FirstOrDefault(m => Copies(image, m, groupId)) is { } name
            ? $"The group {groupId} follows the mirror {name}, which would copy it again. "
                + $"Take it out with \"flymq-cli mirror update {name} --groups PATTERN\" first."
            : null;
    }

    /// <summary>Deletes a group without members if all its positions are copies from one mirror.</summary>
    /// <returns>NON_EMPTY_GROUP if it stays.</returns>
    public static ErrorCode DeleteIfCopy(
        GroupShard shard,
        ClusterImage image,
        string groupId,
        string mirror,
        Effects effects,
        ShardContext context
    ) =>
        !shard.Offsets.Pending.Has(groupId)
        && PositionsOf(shard, image, groupId)
            .All(p =>
                p.Topic is null
                || (p is { IsCopied: true, Topic.Mirror: { IsPromoting: false } mark } && mark.Mirror == mirror)
            )
            ? shard.DeleteGroup(groupId, effects, context)
            : ErrorCode.NonEmptyGroup;

    /// <summary>A running mirror whose pattern of groups has a name; null if none has.</summary>
    public static string? MirrorOf(ClusterImage image, string groupId) =>
        image.Mirrors.Keys.FirstOrDefault(mirror => Copies(image, mirror, groupId));

    /// <summary>Whether a running mirror's pattern of groups has a name.</summary>
    public static bool Copies(ClusterImage image, string mirror, string groupId) =>
        image.Mirrors.GetValueOrDefault(mirror) is { IsPromoted: false, Settings.GroupPattern: { } pattern }
        && TextPattern.ForTopics(pattern)!.IsMatch(groupId);

    private static IEnumerable<(TopicImage? Topic, int Partition, bool IsCopied)> PositionsOf(
        GroupShard shard,
        ClusterImage image,
        string groupId
    ) =>
        shard.Shares.Find(groupId) is { } share
            ? share
                .Positions.Partitions.Where(p => p.Value.Head is { NextOffset: >= 0 })
                .Select(p => (image.TopicOrNull(p.Key.TopicId), p.Key.Partition, p.Value.Head!.MirroredAtMs != 0))
            : shard
                .Offsets.Of(groupId)
                .Select(o =>
                    (
                        o.Value.TopicId == Guid.Empty
                            ? image.TopicOrNull(o.Key.Topic)
                            : image.TopicOrNull(o.Value.TopicId),
                        o.Key.Partition,
                        o.Value.IsMirrored
                    )
                );
}
