using FlyMQ.Partitions.Replication;

namespace FlyMQ.Partitions;

// The limits on copying to replicas that are not in sync (KIP-73).
public sealed partial class Partition
{
    /// <summary>The node's throttle, if <c>leader.replication.throttled.replicas</c> names this replica.</summary>
    public ReplicationThrottle? LeaderThrottle { get; set; }

    /// <summary>The node's throttle, if <c>follower.replication.throttled.replicas</c> names this replica.</summary>
    public ReplicationThrottle? FollowerThrottle { get; set; }

    /// <summary>The throttle that holds for this replica's fetches now.</summary>
    internal ReplicationThrottle? ThrottleOfFetches =>
        FollowerThrottle is { } throttle
        && _assignment is { } roles
        && !roles.Isr.Contains(roles.Self)
        && !roles.Eligible.Contains(roles.Self)
            ? throttle
            : null;

    /// <summary>The throttle that holds for the records sent to a follower now.</summary>
    internal ReplicationThrottle? ThrottleOfAnswersTo(int replica)
    {
        if (LeaderThrottle is not { } throttle)
        {
            return null;
        }

        lock (_gate)
        {
            return _isr?.IsAwaited(replica) == true ? null : throttle;
        }
    }
}
