namespace FlyMQ.Metadata.Control;

/// <summary>How the controller judges brokers, and when it moves leaders.</summary>
public sealed record ControllerOptions
{
    public int HeartbeatIntervalMs { get; init; } = 500;

    /// <summary>A broker that is silent for so long is fenced. After a closed connection, one interval is enough.</summary>
    public int SessionTimeoutMs { get; init; } = 3000;

    /// <summary>Preferred replicas get their leaderships back.</summary>
    public bool BalancesLeaders { get; init; } = true;

    /// <summary>How long a broker has to be ready before that, so that one that keeps failing disturbs nobody.</summary>
    public int BalanceDelayMs { get; init; } = 5000;

    /// <summary>
    /// A disk or a follower that is far slower than its peers for so long is left out, and a leader that is silent for
    /// so long is replaced.
    /// </summary>
    public int SlowReplicaMs => Math.Max(1000, 2 * SessionTimeoutMs / 3);

    /// <summary>Shorter writes never count as slow.</summary>
    public int SlowWriteMs => SlowReplicaMs / 4;
}
