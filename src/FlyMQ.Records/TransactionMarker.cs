namespace FlyMQ.Records;

/// <summary>The end of a transaction, as its coordinator tells it to a partition (KIP-98).</summary>
/// <param name="CoordinatorEpoch">The leader epoch of the coordinator's partition. It fences former coordinators.</param>
public sealed record TransactionMarker(long ProducerId, short ProducerEpoch, bool Commits, int CoordinatorEpoch)
{
    /// <summary>True if the marker's epoch is above that of the records which it ends (KIP-890, KIP-1228).</summary>
    public bool RaisesEpoch { get; init; }

    /// <summary>The coordinator's count of the transactions of this id; null in a marker from an administrator.</summary>
    public long? Number { get; init; }

    /// <summary>The time of all markers of the transaction, by which a mirror tells it from the next. Null for the leader's.</summary>
    public long? DecidedAtMs { get; init; }

    public byte[] ToBatch(long timestampMs) =>
        ControlRecord.BuildEndTransactionMarker(
            Commits ? ControlRecordType.Commit : ControlRecordType.Abort,
            timestampMs,
            ProducerId,
            ProducerEpoch,
            CoordinatorEpoch
        );
}
