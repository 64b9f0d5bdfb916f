namespace FlyMQ.Broker.Consumption;

/// <summary>
/// What one node knows of a group's reading. Times are ages in seconds, because the nodes' clocks may differ.
/// </summary>
/// <param name="Partitions">Those that the node leads.</param>
/// <param name="Fetches">Also of partitions that it follows, because a consumer may fetch from a follower.</param>
public sealed record GroupReading(IReadOnlyList<PartitionReading> Partitions, IReadOnlyList<FetchReading> Fetches);

/// <summary>A group's place in a partition, as the leader sees it.</summary>
/// <param name="End">The high watermark.</param>
/// <param name="Next">The first record that the group has not committed.</param>
/// <param name="Records">The lag.</param>
/// <param name="WaitSeconds">The time since <paramref name="Next"/> arrived; 0 without a lag.</param>
public sealed record PartitionReading(
    string Topic,
    int Partition,
    long Start,
    long End,
    long Next,
    long Records,
    double WaitSeconds
)
{
    /// <summary>The last record that is neither a marker nor aborted; null if a node of an earlier release leads.</summary>
    public long? LastRecord { get; init; }

    /// <summary>The time since the last committed record arrived; null if the log has none.</summary>
    public double? CommittedWaitSeconds { get; init; }

    /// <summary>How long the leader has seen the same offset; null if it does not watch it.</summary>
    public double? StandingSeconds { get; init; }

    /// <summary>Null without a lag, and until it has been watched for a while.</summary>
    public ReadingRates? Rates { get; init; }

    /// <summary>The records that have arrived in the last five minutes.</summary>
    public long RecentRecords { get; init; }

    /// <summary>The time since the first of <see cref="RecentRecords"/> arrived.</summary>
    public double RecentSeconds { get; init; }

    /// <summary>The first offset of the oldest open transaction; null if there is none.</summary>
    public long? OpenOffset { get; init; }

    public double OpenSeconds { get; init; }

    /// <summary>The time until retention may delete <see cref="Next"/>; null if nothing limits it.</summary>
    public double? HeadroomSeconds { get; init; }

    /// <summary>True if the log is out of service.</summary>
    public bool IsFenced { get; init; }

    /// <summary>True if the leader would know a fetch of the group's member.</summary>
    public bool SeesFetches { get; init; }
}

/// <summary>Records per second, since the group's members last changed, and over five minutes at most.</summary>
public sealed record ReadingRates(double Seconds, double Arriving, double Read);

/// <summary>The fetches of a group in a partition, on one node.</summary>
/// <param name="IdleSeconds">The time since the last fetch has ended at the latest.</param>
/// <param name="Position">The offset that the next fetch will ask for.</param>
public sealed record FetchReading(string Topic, int Partition, double IdleSeconds, long Position, bool ReadsCommitted)
{
    /// <summary>The first offset of the first delivery after a pause.</summary>
    public long ResumedOffset { get; init; }

    public double ResumedSeconds { get; init; }

    public RepeatedRecord? Repeated { get; init; }

    public QuotaHold? Quota { get; init; }
}

/// <summary>A record that was delivered more than once, because the group went back to it.</summary>
public sealed record RepeatedRecord(long Offset, int Deliveries, double FirstSeconds, double LastSeconds);

/// <summary>The last pause that a quota gave to a member's connection.</summary>
/// <param name="Key">For example <c>consumer_byte_rate</c>.</param>
/// <param name="User">Of the quota's entity: empty for the default, null if it has none. So is <paramref name="ClientId"/>.</param>
/// <param name="EndedSeconds">The time since the pause ended; 0 while it lasts.</param>
public sealed record QuotaHold(
    string Key,
    double Limit,
    string? User,
    string? ClientId,
    double PauseSeconds,
    double EndedSeconds
);
