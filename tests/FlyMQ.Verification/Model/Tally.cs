namespace FlyMQ.Verification.Model;

/// <summary>The totals of the load so far. Counted with <see cref="Interlocked"/>.</summary>
internal sealed class Tally
{
    /// <summary>Records with an acknowledgement.</summary>
    public long Acknowledged;
    /// <summary>Records that were read for the first time, and were right.</summary>
    public long Verified;
    /// <summary>Records that were read again and were still the same.</summary>
    public long ReadAgain;
    public long Kills;
    public long RecoveryKills;
    public long Stops;
    public long TopicsCreated;
    public long Connections;
    public long RecordsDeleted;
    public long TimeLookups;
    /// <summary>Offsets that groups committed.</summary>
    public long Commits;
    public long FullDisks;
    /// <summary>New leader epochs of the load's partitions.</summary>
    public long LeaderChanges;
    /// <summary>Records that were acknowledged with acks=1, and went with their leader.</summary>
    public long LostWithLeader;
    /// <summary>Records that all three stopped nodes have, with the same bytes.</summary>
    public long Compared;
    /// <summary>Committed transactions that the last reader has seen whole.</summary>
    public long TransactionsVerified;
    public long TransactionsAborted;
    public long TransactionsTimedOut;
    public long ZombiesFenced;
}
