namespace FlyMQ.Admin.Contracts;

/// <summary>The unfinished records of a share group, in the topics that the user may describe.</summary>
/// <param name="Workers">The members that hold records.</param>
/// <param name="DeadLetterTopic">Null if the group has none, or the user may not describe it.</param>
/// <param name="DeadLetters">The records in that topic, of all its groups. Null if that is not known.</param>
public sealed record QueueInfo(
    QueueCounts Records,
    IReadOnlyList<QueuePartition> Partitions,
    IReadOnlyList<QueueWorker> Workers,
    string? DeadLetterTopic,
    long? DeadLetters,
    IReadOnlyList<Finding> Warnings,
    IReadOnlyList<int> MissingNodes
);

/// <param name="Waiting">They wait for a worker.</param>
/// <param name="Unread">Those of the waiting records that the leader has not read for the group yet.</param>
/// <param name="Blocked">They wait for an earlier record of their key.</param>
/// <param name="Delayed">They wait for the time in their header.</param>
/// <param name="Backoff">They wait for their next delivery.</param>
/// <param name="Dying">They are given up, and their dead letters are not written yet.</param>
/// <param name="Dead">They are given up, and neither redriven nor discarded.</param>
public sealed record QueueCounts(
    long Waiting,
    long Unread,
    long Blocked,
    long Delayed,
    long Backoff,
    long InFlight,
    long Dying,
    long Dead = 0
);

/// <param name="NextOffset">The first offset that the leader has not read for the group.</param>
/// <param name="IsOffline">True if no leader has answered. Unread records are missing then, and locks.</param>
public sealed record QueuePartition(string Topic, int Partition, long NextOffset, QueueCounts Records, bool IsOffline);

/// <param name="SilentSeconds">The longest time for which it has owed a node an answer. Renewing a lock is none.</param>
public sealed record QueueWorker(QueueHolder Holder, long InFlight, double SilentSeconds);

/// <param name="ClientId">Null for a worker that is no member any more, like <paramref name="Host"/>.</param>
public sealed record QueueHolder(string Member, string? ClientId, string? Host);

/// <summary>A record that a share group has not finished.</summary>
/// <param name="State">One of <see cref="States"/>.</param>
/// <param name="Deliveries">Includes the one that is under way.</param>
/// <param name="Due">The end of its delay or back-off. Null if it has had none.</param>
/// <param name="LockEnds">Null unless it is in flight, like <paramref name="Holder"/>.</param>
public sealed record QueueRecord(
    string Topic,
    int Partition,
    long Offset,
    string State,
    int Deliveries,
    DateTimeOffset? Due,
    QueueHolder? Holder,
    DateTimeOffset? LockEnds
)
{
    public static string[] States { get; } = ["waiting", "blocked", "delayed", "backoff", "in_flight", "dying"];
}
