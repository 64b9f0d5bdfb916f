using System.Collections.Immutable;

namespace FlyMQ.Coordination.Transactions;

/// <summary>All that the log says of one transactional id.</summary>
/// <param name="Producer">The current producer. While a transaction ends, its markers have this epoch.</param>
/// <param name="UpdatedMs">The time of the last change, ms since 1970.</param>
public sealed record TransactionState(
    ProducerIdentity Producer,
    int TimeoutMs,
    TransactionStatus Status,
    long UpdatedMs
)
{
    internal static readonly ImmutableSortedSet<(string Topic, int Partition)> NoPartitions = ImmutableSortedSet<(
        string Topic,
        int Partition
    )>.Empty.WithComparer(
        Comparer<(string Topic, int Partition)>.Create(
            static (x, y) =>
                string.CompareOrdinal(x.Topic, y.Topic) is var order and not 0
                    ? order
                    : x.Partition.CompareTo(y.Partition)
        )
    );

    public ImmutableSortedSet<(string Topic, int Partition)> Partitions { get; init; } = NoPartitions;

    /// <summary>The beginning of the last transaction, ms since 1970; -1 before the producer's first.</summary>
    public long StartedMs { get; init; } = -1;

    /// <summary>How many transactions the id has begun.</summary>
    public long Number { get; init; }

    /// <summary>
    /// What the current producer was before its last change, which it may not have heard of. None once another
    /// producer has taken the id.
    /// </summary>
    public ProducerIdentity Previous { get; init; } = ProducerIdentity.None;

    /// <summary>The id that follows an exhausted one when the markers are written; -1 otherwise.</summary>
    public long NextProducerId { get; init; } = -1;

    /// <summary>True if the markers have a higher epoch than the transaction's records.</summary>
    public bool RaisedEpoch { get; init; }

    /// <summary>True while the markers are being written.</summary>
    public bool IsEnding => Status is TransactionStatus.PrepareCommit or TransactionStatus.PrepareAbort;

    /// <summary>The outcome of the last transaction; null if there is none yet.</summary>
    public bool? Commits =>
        Status switch
        {
            TransactionStatus.PrepareCommit or TransactionStatus.CompleteCommit => true,
            TransactionStatus.PrepareAbort or TransactionStatus.CompleteAbort => false,
            _ => null,
        };

    /// <summary>The identity that the producer has for its next transaction.</summary>
    internal ProducerIdentity Successor => NextProducerId >= 0 ? new ProducerIdentity(NextProducerId, 0) : Producer;
}
