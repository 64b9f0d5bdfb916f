using FlyMQ.Records;

namespace FlyMQ.Partitions;

/// <summary>
/// Lets a transactional batch into a partition (KIP-890). It is taken before the coordinator is asked whether the
/// transaction includes the partition. A marker that arrives in between makes it void, so the batch cannot open a
/// transaction that nobody will end.
/// </summary>
/// <param name="LeaderEpoch">The partition's leader epoch when the guard was taken.</param>
/// <param name="LogEnd">The end of its log then.</param>
public sealed record TransactionGuard(long ProducerId, short ProducerEpoch, LeaderEpoch LeaderEpoch, Offset LogEnd)
{
    /// <summary>For a batch that may only continue a transaction which the partition has open.</summary>
    public static readonly TransactionGuard Continues = new(-1, -1, LeaderEpoch.None, Offset.Zero);

    /// <summary>The coordinator's count of the transactions of this id. It tells a late marker from the right one.</summary>
    public long Number { get; init; }

    /// <summary>True under version 2, where each transaction has its own epoch and so begins with sequence 0.</summary>
    public bool BeginsEpoch { get; init; }

    public string TransactionalId { get; init; } = "";
}
