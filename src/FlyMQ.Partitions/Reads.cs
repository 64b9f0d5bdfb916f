using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions;

/// <param name="AtLeastOneBatch">The first batch is returned whole even above <paramref name="MaxBytes"/> (KIP-74).</param>
/// <param name="CurrentLeaderEpoch">The leader epoch that the client knows (KIP-320); None is not checked.</param>
/// <param name="LastFetchedEpoch">The epoch of the last record that the client has (KIP-595); None is not checked.</param>
public readonly record struct PartitionReadRequest(
    Offset Offset, int MaxBytes, bool AtLeastOneBatch, bool ReadCommitted, LeaderEpoch CurrentLeaderEpoch, LeaderEpoch LastFetchedEpoch);

/// <param name="Records">Null when there is nothing to read. The caller disposes it.</param>
/// <param name="Diverging">Set when the client's log and this one part (KIP-595).</param>
/// <param name="ReadsFiles">Copying the records may wait for a disk.</param>
/// <param name="NextOffset">The offset after the last record in <paramref name="Records"/>; −1 without any.</param>
public readonly record struct PartitionRead(
    ErrorCode Error, Offset HighWatermark, Offset LastStableOffset, Offset LogStartOffset, IRecordsSource? Records, EpochEnd? Diverging,
    IReadOnlyList<AbortedTransaction> Aborted, bool ReadsFiles, Offset NextOffset)
{
    /// <summary>The records are on their way from the bucket. The partition's watchers hear when they have come.</summary>
    public bool IsLoading { get; init; }

    /// <summary>The number of records; null unless they are from the bucket.</summary>
    public int? TieredRecords { get; init; }
}

/// <param name="Offset">−1 when no record answers the question.</param>
/// <param name="TimestampMs">−1 where the question was not about time.</param>
public readonly record struct OffsetLookup(ErrorCode Error, Offset Offset, long TimestampMs, LeaderEpoch LeaderEpoch)
{
    /// <summary>The download after which a search that has got OFFSET_NOT_AVAILABLE can go on. It ends without an error.</summary>
    public Task? Loading { get; init; }
}

public readonly record struct EpochEndOutcome(ErrorCode Error, LeaderEpoch Epoch, Offset EndOffset);

/// <param name="LowWatermark">The log's start afterwards; −1 on an error.</param>
public readonly record struct DeleteRecordsOutcome(ErrorCode Error, Offset LowWatermark);

/// <summary>An idempotent producer that has written (KIP-664).</summary>
public readonly record struct ActiveProducer(
    long ProducerId, short ProducerEpoch, int LastSequence, long LastTimestampMs, int CoordinatorEpoch, Offset CurrentTransactionStartOffset);

/// <summary>Told that a partition has something new to say: the high watermark or the start moved, or leadership was lost.</summary>
public interface IPartitionWatcher
{
    /// <summary>Called outside the partition's lock, on whichever thread moved it. Must not block.</summary>
    /// <param name="partition">The partition that moved.</param>
    /// <param name="place">The number that the watcher gave it.</param>
    void OnAdvanced(Partition partition, int place);
}
