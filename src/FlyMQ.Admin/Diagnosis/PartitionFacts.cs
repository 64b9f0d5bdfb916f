using FlyMQ.Admin.Contracts;
using FlyMQ.Broker.Consumption;
using FlyMQ.Coordination.Groups;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>What the coordinator and the replicas know of a group in one partition.</summary>
/// <param name="Committed">Null if the group has no offset there.</param>
/// <param name="Reader">The member that it is assigned to.</param>
/// <param name="Fetches">Null if no node has seen a fetch of the group.</param>
internal sealed record PartitionFacts(
    PartitionReading Log,
    OffsetActivity? Committed,
    MemberFacts? Reader,
    FetchReading? Fetches
)
{
    /// <summary>The owner of the transaction that holds the group; null if that is not known.</summary>
    public TransactionOwner? Transaction { get; init; }

    /// <summary>The most frequent key among the newest records of a hot partition; null if that is not known.</summary>
    public KeyShare? TopKey { get; init; }

    /// <summary>For the middle of a sentence.</summary>
    public string Name => Phrases.Partition(Log.Topic, Log.Partition);

    public RecordPlace NextRecord => new(Log.Topic, Log.Partition, Log.Next);

    /// <summary>True if a record has waited for longer than a usual consumer needs to commit it.</summary>
    public bool IsBehind => Log.Records > 0 && Log.WaitSeconds >= Patience.ShortestSeconds;

    /// <summary>The offset has not moved for at least this long, although records have waited.</summary>
    public double StandingSeconds =>
        Math.Min(Log.WaitSeconds, Math.Max(Log.StandingSeconds ?? 0, Committed?.AgeSeconds ?? double.MaxValue));

    /// <summary>True if the group has committed all that lies before an open transaction, and may not read on.</summary>
    public bool IsAtOpenTransaction =>
        Log is { OpenOffset: { } open, OpenSeconds: >= Patience.ShortestSeconds }
        && (Fetches is { } fetches ? fetches.ReadsCommitted && Log.Next >= open : Log.Next == open);

    /// <summary>Records per second.</summary>
    public double Arriving => Log.Rates?.Arriving ?? Log.RecentRecords / Math.Max(1, Log.RecentSeconds);

    /// <summary>Records per second. Without a lag that lasts, they are read as they arrive.</summary>
    public double Read => Log.Rates?.Read ?? Arriving;
}

/// <param name="Transaction">Null if no coordinator has named it to the user.</param>
/// <param name="Hangs">True if it is sure that no coordinator knows it.</param>
internal sealed record TransactionOwner(long ProducerId, TransactionInfo? Transaction, bool Hangs);

/// <param name="Key">Its beginning, as text or hex; null for records without a key.</param>
internal sealed record KeyShare(string? Key, int Records, int Sampled);
