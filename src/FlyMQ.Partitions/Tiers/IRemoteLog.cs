using FlyMQ.Partitions.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Retention;

namespace FlyMQ.Partitions.Tiers;

/// <summary>
/// The records of a tiered partition that are in the bucket. No member waits for it: a read or a search answers from
/// memory, or begins a download and has to be repeated. Any thread, and never under the partition's lock, but for the
/// properties.
/// </summary>
public interface IRemoteLog
{
    TierBounds Bounds { get; }

    LocalRetention LocalRetention { get; }

    /// <summary>What this node has compacted in the bucket. Null while nothing is written there.</summary>
    CleaningFigures? Cleaning { get; }

    /// <inheritdoc cref="ILogListener.OnExpired"/>
    void OnExpired(LogConfig config, Offset below);

    /// <inheritdoc cref="ILogListener.TakeConfirmedBelow"/>
    Offset TakeConfirmedBelow(Offset wanted);

    /// <summary>Reads as <see cref="IPartitionLog.Read"/> does.</summary>
    RemoteRead Read(Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch);

    /// <summary>The first record in a range of offsets that is as late as a time.</summary>
    /// <exception cref="SearchMemoryException"/>
    RemoteSearch FindByTimestamp(long timestampMs, Offset from, Offset upTo, long maxBytes);

    /// <summary>The first of the records from an offset on that have the greatest timestamp.</summary>
    /// <exception cref="SearchMemoryException"/>
    RemoteSearch FindMaxTimestamp(Offset from, long maxBytes);

    /// <summary>The latest epoch that is not after the asked one, and where a later one begins if the bucket has one.</summary>
    /// <returns>Null if the manifest is not in memory, or knows no such epoch.</returns>
    (LeaderEpoch Epoch, Offset? End)? EndOfEpoch(LeaderEpoch asked);

    /// <summary>None if the manifest is not in memory.</summary>
    LeaderEpoch EpochAt(Offset offset);

    /// <summary>The time of a record, estimated from the manifest; null if that is not in memory. Downloads nothing.</summary>
    BatchPlace? Estimate(Offset offset);

    /// <summary>The least number of offsets in a range that have no record, by the manifest. Downloads nothing.</summary>
    long EstimateRemoved(Offset from, Offset upTo);

    /// <summary>The offsets of markers and aborted records, by the manifest; null if that is not in memory. Nobody changes it.</summary>
    OffsetSpans? Skipped { get; }

    /// <summary>False until the list of ranges is in memory as the last cleaning has left it. <see cref="EstimateRemoved"/> gives too few meanwhile.</summary>
    bool KnowsRanges { get; }

    /// <summary>The producers at the tiered end; null if the bucket does not give them now.</summary>
    Task<ProducerSnapshot?> LoadProducersAsync();

    /// <summary>Commits a later start in the metadata. <see cref="Bounds"/> has it after a success.</summary>
    Task<ErrorCode> RaiseStartAsync(LeaderEpoch epoch, Offset start);
}

/// <param name="Records">Null after an error, while <paramref name="IsLoading"/>, and if no batch fits.</param>
/// <param name="NextOffset">Without records, a later offset says that compaction has left none below it.</param>
/// <param name="Aborted">The aborted transactions that overlap the records.</param>
/// <param name="Count">The number of records.</param>
public readonly record struct RemoteRead(
    ErrorCode Error,
    bool IsLoading = false,
    IRecordsSource? Records = null,
    Offset NextOffset = default,
    IReadOnlyList<AbortedTransaction>? Aborted = null,
    int Count = 0
);

/// <param name="Error">OFFSET_NOT_AVAILABLE while something is missing in memory.</param>
/// <param name="Loading">Completes, without an error, when another attempt can get further.</param>
public readonly record struct RemoteSearch(ErrorCode Error, TimestampedOffset? Found = null, Task? Loading = null);
