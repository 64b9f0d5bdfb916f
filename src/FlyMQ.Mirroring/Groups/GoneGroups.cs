using FlyMQ.Broker.Groups;
using FlyMQ.Mirroring.Control;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Groups;

/// <summary>
/// Deletes the copies of groups that the source no longer has. It waits long, because a failing source lists no group of a
/// broker that it has lost. A new controller begins anew. One loop owns it.
/// </summary>
internal sealed class GoneGroups(MirrorCluster cluster, string mirror, CancellationToken cancellation)
{
    /// <summary>The wait, unless offsets expire sooner. A controller is likely to last so long.</summary>
    private const long LongestWaitMs = 24 * 3_600_000;

    private Dictionary<string, long> _missingSince = [];
    private long? _lookedAt;

    /// <summary>Takes each reading of the source. It looks at the groups here as often as offsets expire.</summary>
    /// <param name="isSound">See <see cref="SourceHistory"/>.</param>
    /// <param name="findings">A round with a problem may have missed groups.</param>
    public async Task DropAsync(List<SourceGroup> read, OffsetCopy copy, Func<Task<bool>> isSound, Findings findings)
    {
        var (parts, time) = (cluster.Node, cluster.Node.Time);
        var there = read.Where(group => group.Offsets.Count > 0).Select(group => group.Id).ToHashSet();
        foreach (var id in there)
        {
            _missingSince.Remove(id);
        }

        if (
            findings.Problems.Count > 0
            || (_lookedAt is { } at && MsSince(at) < cluster.Core.Settings.Groups.ExpirationCheckIntervalMs)
        )
        {
            return;
        }

        var now = (_lookedAt = time.GetTimestamp()).Value;
        var (here, _) = await cluster.Nodes.GroupsAsync(cancellation);

        // The source tells no offsets in a topic that it has deleted, and the copy of such a topic keeps its groups.
        _missingSince = here.SelectMany(group => group.Topics, (group, topic) => (group.Id, Topic: topic))
            .GroupBy(each => each.Id, each => each.Topic)
            .Where(topics =>
                !there.Contains(topics.Key)
                && topics.All(copy.IsCopied)
                && FollowingGroup.Copies(parts.Metadata.Image, mirror, topics.Key)
            )
            .ToDictionary(topics => topics.Key, topics => _missingSince.GetValueOrDefault(topics.Key, now));
        var waitMs = Math.Min(LongestWaitMs, cluster.Core.Settings.Groups.Groups.OffsetsRetentionMs);
        List<string> gone = [.. _missingSince.Where(since => MsSince(since.Value) > waitMs).Select(since => since.Key)];
        await (gone.Count > 0 && await isSound() ? copy.DropAsync(gone) : Task.CompletedTask);

        double MsSince(long timestamp) => time.GetElapsedTime(timestamp).TotalMilliseconds;
    }
}
