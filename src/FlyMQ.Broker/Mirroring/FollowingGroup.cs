using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Patterns;

namespace FlyMQ.Broker.Mirroring;

/// <summary>Finds the deletions of a group's positions that a mirror's next round would undo. Runs in the group's shard.</summary>
internal static class FollowingGroup
{
    /// <summary>A deletion that includes a position which was changed here is allowed, because it lets that follow again.</summary>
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

        var offsets = shard
            .Offsets.Of(groupId)
            .Select(o => (Topic: image.TopicOrNull(o.Value.TopicId), o.Key.Partition, IsCopied: o.Value.IsMirrored));
        var shares = shard
            .Shares.Find(groupId)
            ?.Positions.Partitions.Where(p => p.Value.Head is { NextOffset: >= 0 })
            .Select(p =>
                (Topic: image.TopicOrNull(p.Key.TopicId), p.Key.Partition, IsCopied: p.Value.Head!.MirroredAtMs != 0)
            );
        var mirrored = offsets
            .Concat(shares ?? [])
            .Where(p => p.Topic is { Mirror.IsPromoting: false } && isDeleted(p.Topic.Name, p.Partition))
            .ToList();
        var mirrors = mirrored.Select(p => p.Topic!.Mirror!.Mirror).Distinct();
        return
            mirrored.TrueForAll(p => p.IsCopied) && mirrors.FirstOrDefault(m => Copies(image, m, groupId)) is { } name
            ? $"The group {groupId} follows the mirror {name}, which would copy it again. "
                + $"Take it out with \"flymq-cli mirror update {name} --groups PATTERN\" first."
            : null;
    }

    /// <summary>Whether a running mirror's pattern of groups has a name.</summary>
    public static bool Copies(ClusterImage image, string mirror, string groupId) =>
        image.Mirrors[mirror] is { IsPromoted: false, Settings.GroupPattern: { } pattern }
        && TextPattern.ForTopics(pattern)!.IsMatch(groupId);
}
