using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Retention;
using FlyMQ.Storage.Transactions;

namespace FlyMQ.Storage;

/// <summary>
/// The records of one partition on this node. What is marked "writer" is called by one thread at a time, the partition's writer; everything
/// else is safe beside it and takes no lock that is held across I/O.
/// </summary>
public interface IPartitionLog
{
    TopicIdPartition Id { get; }

    string Topic { get; }

    LogConfig Config { get; set; }

    /// <summary>The first offset that may be read; raised by retention and DeleteRecords, and on disk before it is seen here.</summary>
    Offset StartOffset { get; }

    /// <summary>The offset after the last appended record.</summary>
    Offset EndOffset { get; }

    /// <summary>
    /// Everything below is on stable storage (<see cref="SyncMode.Commit"/>); under the other modes everything below is written to the
    /// operating system, which survives the process but not the machine.
    /// </summary>
    Offset FlushedOffset { get; }

    /// <summary>Reads from here on are served from memory and touch no file.</summary>
    Offset TailStartOffset { get; }

    /// <summary>Told by the partition, checkpointed by the store; retention deletes nothing at or above it. After a restart: the checkpoint.</summary>
    Offset HighWatermark { get; set; }

    /// <summary>The epoch of the last record, <see cref="LeaderEpoch.None"/> in an empty log.</summary>
    LeaderEpoch LatestEpoch { get; }

    /// <summary>Bytes of all batches from <see cref="StartOffset"/>'s segment on, tail included.</summary>
    long SizeInBytes { get; }

    /// <summary>
    /// Records from <see cref="StartOffset"/> to <see cref="EndOffset"/>, those of control batches left out. Counted from batch headers. Segments that the settler still
    /// has to count again are taken to have a record for each offset.
    /// </summary>
    long RecordCount { get; }

    /// <summary>Segment files; records that are in the journal and the tail alone have none yet.</summary>
    int SegmentCount { get; }

    PartitionLogMetrics Metrics { get; }

    /// <summary>Below it the cleaner has removed every aborted record, and every record with a successor there.</summary>
    Offset CleanUpTo => Offset.Zero;

    /// <summary>Below <see cref="CleanUpTo"/> only markers are transactional, so no batch there needs one.</summary>
    bool IsPlain => true;

    /// <summary>How far the other replicas have to clean, so that this one can remove its tombstones and markers; 0 if none waits for that.</summary>
    Offset CleanGoal => Offset.Zero;

    /// <summary>Offsets below it may have no batch, because this replica or its leader was cleaned. A gap above it is damage.</summary>
    Offset GapsBelow => Offset.Zero;

    /// <summary>The records that this replica's cleaner has removed since the log was opened, or more. It rises before a reader can miss one.</summary>
    long CleanedRecords => 0;

    /// <summary>Transaction markers below it may be gone, and aborted records below it are. It rises before a reader can miss a marker.</summary>
    Offset MarkersRemovedBelow => Offset.Zero;

    /// <summary>Null if the log is not compacted.</summary>
    CleaningFigures? Cleaning => null;

    /// <summary>The reason why this log accepts no more appends, with file and position of any damage; null while it is in service.</summary>
    string? FenceReason { get; }

    /// <summary>Takes no more records until the next start, and tells the listener.</summary>
    void Fence(string reason);

    /// <summary>The end of the last missing segment, if missing segments are the only reason why the log is fenced.</summary>
    Offset? LostBelow => null;

    /// <summary>Raises the start offset durably, to <see cref="LostBelow"/> or beyond. The log then takes records again.</summary>
    /// <exception cref="IOException">The log stays fenced.</exception>
    ValueTask GiveUpLostAsync(Offset startOffset) => throw new NotSupportedException();

    /// <summary>One listener, set by the partition before the first append. Called on the journal's thread, in offset order.</summary>
    ILogListener? Listener { get; set; }

    /// <summary>
    /// Writer. Appends one batch as it is, but for base offset and leader epoch, which are stamped. The bytes are copied once, into memory
    /// that the journal writes and readers read; nothing is waited for. <paramref name="baseOffset"/> is <see cref="EndOffset"/>, or later where the offsets between have no
    /// record any more (a follower of a compacted log).
    /// </summary>
    /// <remarks>
    /// A writer with several batches can read <see cref="ITailMemory.IsFull"/> once and pass it as <paramref name="diskWasFull"/>, so that all are judged alike. The limit on bursts still holds for each.
    /// </remarks>
    LogAppend Append(in ReadOnlySequence<byte> batch, in RecordBatchHeader header, Offset baseOffset, LeaderEpoch leaderEpoch, bool? diskWasFull = null);

    /// <summary>
    /// Writer. Saves the state of the partition's producers below <paramref name="offset"/> as Kafka's <c>.snapshot</c> file, which the settler writes
    /// later. Called when <see cref="LogAppend.StartsSegment"/> says so and enough was appended to be worth it, and before a clean close.
    /// </summary>
    void TakeProducerSnapshot(Offset offset, IReadOnlyList<ProducerSnapshotEntry> producers);

    /// <summary>Gives a reader the newest producer snapshot at or below <see cref="EndOffset"/>, and every batch header from its offset on.</summary>
    /// <param name="read">The callback must enumerate the headers before it returns. The log keeps the segments below its start offset only until then.</param>
    /// <returns>The result of the callback.</returns>
    T RecoverProducers<T>(Func<RecoveredProducers, T> read);

    /// <summary>Any thread. The next batch begins a new segment. A start after a crash may put it into the old one.</summary>
    void EndSegment();

    /// <summary>Writer. Durable when it returns. An offset at or below <see cref="StartOffset"/> changes nothing.</summary>
    ValueTask AdvanceStartOffsetAsync(Offset startOffset);

    /// <summary>Writer. Cuts away everything at and above <paramref name="offset"/>; a journal record, so that replay cannot bring it back. Durable when it returns.</summary>
    /// <remarks>The partition has to resign first. A leader would still remember the batches that are cut, and put them into its snapshots.</remarks>
    ValueTask TruncateAsync(Offset offset);

    /// <summary>False while the disk may be too full for the checkpoint of a truncation. Without that checkpoint the whole store fails. Asks the file system.</summary>
    bool HasRoomToCut => true;

    /// <summary>Writer. Has a log that ends at offset 0 begin and end at a later one, where its leader's log begins. Durable when it returns.</summary>
    ValueTask SkipToAsync(Offset start) => throw new NotSupportedException("This log cannot follow a leader.");

    /// <summary>The same at the offset of a snapshot, from which the log's producers are then recovered.</summary>
    public ValueTask SkipToAsync(ProducerSnapshot producers) => throw new NotSupportedException("This log cannot follow a leader.");

    /// <summary>The base offset of the segment that takes new batches.</summary>
    public Offset ClosedBelow => Offset.Zero;

    /// <summary>The bytes from an offset on, without the segment or the tail that it lies inside. Reads no file.</summary>
    public long BytesFrom(Offset offset) => 0;

    /// <summary>The same with the rest of that segment, as if its records had one size, or of the tail.</summary>
    public long EstimateBytesFrom(Offset offset) => BytesFrom(offset);

    /// <summary>The end of the segments from an offset on that are older than a time, or that so many bytes follow. −1 is without limit. May read files.</summary>
    /// <exception cref="IOException"/>
    public Offset AgedBelow(Offset from, long ageMs, long newerBytes, long nowMs) => from;

    /// <summary>
    /// Bytes of all batches below an offset that this process has appended: the difference between two offsets is what lies between them. An offset below
    /// <see cref="TailStartOffset"/> counts as that.
    /// </summary>
    long BytesBelow(Offset offset);

    /// <summary>
    /// Whole batches from the one that holds <paramref name="from"/> to the last that ends at or below <paramref name="upTo"/>, at most
    /// <paramref name="maxBytes"/>, but with <paramref name="atLeastOneBatch"/> the first in any case (KIP-74).
    /// </summary>
    LogRead Read(Offset from, Offset upTo, int maxBytes, bool atLeastOneBatch);

    /// <summary>
    /// The offsets in a range that compaction has left without a record. Reads no file, so in a cleaned segment that the range covers in part, the number may be too low.
    /// </summary>
    long EstimateRemoved(Offset from, Offset upTo) => 0;

    /// <summary>The records of the batches in a range that was just read from a cleaned part of the log (<see cref="GapsBelow"/>). Reads their headers from files.</summary>
    long CountRecords(Offset from, Offset upTo) => upTo - from;

    /// <summary>The offset after the segment that has an offset.</summary>
    Offset EndOfSegment(Offset offset) => EndOffset;

    /// <summary>Whether a cleaner has removed a batch at or after an offset, here or on a leader. Reads headers from files.</summary>
    /// <exception cref="IOException"/>
    bool HasGapAfter(Offset offset) => false;

    /// <summary>Where a read of a range has to begin to get a record or a marker first. If the range has none, that is its last batch. May read headers from files.</summary>
    Offset SkipEmptyBatches(Offset from, Offset upTo) => from;

    /// <summary>The first record at or after a time (ms since 1970) below <paramref name="upTo"/>; null when there is none. May read files.</summary>
    /// <exception cref="SearchMemoryException">A batch and its codec need more memory than <paramref name="maxBytes"/>.</exception>
    TimestampedOffset? FindByTimestamp(long timestampMs, Offset upTo, long maxBytes = long.MaxValue);

    /// <summary>The first of the records with the greatest timestamp (KIP-734); null in an empty log. May read files.</summary>
    /// <exception cref="SearchMemoryException">A batch and its codec need more memory than <paramref name="maxBytes"/>.</exception>
    TimestampedOffset? FindMaxTimestamp(Offset upTo, long maxBytes = long.MaxValue);

    /// <summary>
    /// The batch that holds an offset, or the first there is when that lies below <see cref="StartOffset"/>. Null when there is none, when it takes files to tell and
    /// <paramref name="mayReadFiles"/> says no, and when they cannot be read, which is for the log's readers to find out. It keeps no handle and no index of the files that it reads.
    /// </summary>
    BatchPlace? Locate(Offset offset, bool mayReadFiles);

    /// <summary>
    /// How long, in seconds, until retention may delete the segment that holds an offset, by the limit that comes first; 0 when it may already, null when no limit will
    /// take it and while it is not known how fast the log grows, which takes two calls some seconds apart. Reads no file.
    /// </summary>
    /// <param name="offset">At or above <see cref="StartOffset"/>; what lies below counts as that.</param>
    /// <param name="place">The batch that <see cref="Locate"/> found for the offset.</param>
    double? RetentionHeadroomSeconds(Offset offset, BatchPlace place);

    /// <summary>The largest epoch known that is at most <paramref name="epoch"/> and where it ends (KIP-101, KIP-279); (None, −1) when unknown.</summary>
    EpochEnd EndOfEpoch(LeaderEpoch epoch);

    /// <summary>The epoch of the record at an offset; None below the history.</summary>
    LeaderEpoch EpochAt(Offset offset);

    /// <summary>Always empty. The partition keeps the aborted transactions, with its producers.</summary>
    IReadOnlyList<AbortedTransaction> AbortedIn(Offset from, Offset upTo);

    /// <summary>For tests: deletes expired segments now. The store does this itself on the settler's thread.</summary>
    /// <returns>Segments deleted.</returns>
    int ApplyRetention();
}

/// <summary>Hears of changes to a log that the partition did not make itself.</summary>
public interface ILogListener
{
    /// <summary>False while another replica decides what is deleted. The log then frees only what lies below its start offset.</summary>
    public bool AppliesRetention => true;

    /// <summary>True if the partition takes no records, which may have a reason that the log does not know.</summary>
    public bool IsFenced => false;

    /// <summary>Null unless the partition is tiered. It then takes the place of the log's own retention, on every replica.</summary>
    public LocalRetention? LocalRetention => null;

    /// <summary>A tiered leader's segments below an offset are past the retention of a configuration. The log keeps them until its start is raised. Called on the settler's thread.</summary>
    public void OnExpired(LogConfig config, Offset below)
    {
    }

    /// <summary>Local retention would delete the records below an offset, or none with zero. Each answer serves one pass. Called on the settler's thread.</summary>
    /// <returns>The offset below which the bucket has just been seen to have them. Zero begins such a look, and the settler asks again soon.</returns>
    public Offset TakeConfirmedBelow(Offset wanted) => Offset.Zero;

    /// <summary>Batches have reached their segments, or the log starts later. Called on the settler's thread.</summary>
    /// <exception cref="IOException"/>
    public void UpdateAbortIndexes(AbortIndexes folder)
    {
    }

    /// <summary>
    /// All records below an offset are safe (<see cref="IPartitionLog.FlushedOffset"/>) and can be read. Called on the journal's thread, which writes nothing until
    /// it returns; it need not take a lock.
    /// </summary>
    void OnFlushed(Offset flushed);

    /// <summary>No append since <see cref="IPartitionLog.FlushedOffset"/> may be acknowledged, and none will be taken.</summary>
    void OnFenced(string reason);

    /// <summary>The log starts later. That is on disk, so it may be told to clients.</summary>
    void OnStartOffsetAdvanced(Offset startOffset);

    /// <summary>
    /// Records are about to be deleted that producers could be read back from, and no snapshot has what they tell: the time for one at the log's end
    /// (<see cref="IPartitionLog.TakeProducerSnapshot"/>). Called on the settler's thread.
    /// </summary>
    void OnSnapshotNeeded()
    {
    }

    /// <summary>
    /// A checkpoint begins, and can hold a small snapshot at the log's end. A start after a crash then reads fewer headers. It does not replace <see cref="IPartitionLog.TakeProducerSnapshot"/>. Called on
    /// the settler's thread.
    /// </summary>
    /// <param name="maxEntries">The most entries that it has room for. May be 0.</param>
    /// <returns>Null if a new snapshot is too large, or not worth it.</returns>
    ProducerSnapshot? TakeInlineSnapshot(int maxEntries) => null;

    /// <summary>Called on the cleaner's thread before it plans a pass.</summary>
    /// <returns>Null while the log must not be cleaned.</returns>
    CleaningLimits? CleaningLimits() => null;

    /// <summary>The producers that the partition remembers, as a snapshot would have them. Their batches stay, if only as headers. Called on the cleaner's thread.</summary>
    /// <returns>Null while they are not known.</returns>
    IReadOnlyList<ProducerSnapshotEntry>? CurrentProducers() => null;

    /// <summary>A pass has ended, and <see cref="IPartitionLog.CleanUpTo"/> may have risen. Called on the cleaner's thread.</summary>
    void OnCleaned()
    {
    }

    /// <summary>A pass has ended at a damaged batch. Called on the cleaner's thread.</summary>
    /// <param name="damage">A sentence with the file and the position.</param>
    void OnCleanerFoundDamage(string damage)
    {
    }
}

/// <summary>The reasons for which an append or a read can fail.</summary>
public enum LogFault
{
    None,

    /// <summary>The disk has only its reserve left (<c>storage.min_free_bytes</c>), or a burst of appends could take too much of that.</summary>
    StorageFull,

    /// <summary>A flush failed, damage was found, or the log was deleted: see <see cref="IPartitionLog.FenceReason"/>.</summary>
    Fenced,

    /// <summary>Below <see cref="IPartitionLog.StartOffset"/> or above <see cref="IPartitionLog.EndOffset"/>.</summary>
    OffsetOutOfRange,

    /// <summary>The segment could not be opened because the process has as many files open as it may; another attempt may go better.</summary>
    TooManyOpenFiles,
}

/// <param name="StartsSegment">This batch is the first of a new segment: time for a producer snapshot of the batches below it.</param>
public readonly record struct LogAppend(LogFault Fault, bool StartsSegment);

/// <param name="Records">Null on a fault or when there is nothing to read. The caller disposes it.</param>
/// <param name="ReadsFiles">Copying it may wait for a disk: do it off the connection's thread.</param>
/// <param name="NextOffset">The offset to read next: after the last record in <paramref name="Records"/>, and after any offsets without a record that follow it.</param>
public readonly record struct LogRead(LogFault Fault, IRecordsSource? Records, bool ReadsFiles, Offset NextOffset);

public readonly record struct TimestampedOffset(Offset Offset, long TimestampMs, LeaderEpoch LeaderEpoch);

public readonly record struct EpochEnd(LeaderEpoch Epoch, Offset EndOffset);

public readonly record struct AbortedTransaction(long ProducerId, Offset FirstOffset, Offset LastOffset, Offset LastStableOffset);

/// <summary>One producer in Kafka's snapshot file (version 1).</summary>
public readonly record struct ProducerSnapshotEntry(
    long ProducerId, short ProducerEpoch, int LastSequence, Offset LastOffset, int OffsetDelta, long TimestampMs, int CoordinatorEpoch, Offset CurrentTxnFirstOffset)
{
    /// <summary>Bytes that an entry takes in the file.</summary>
    public const int Size = 46;
}

/// <param name="Offset">The snapshot covers the batches below this offset; 0 without one.</param>
/// <param name="Batches">Headers from <paramref name="Offset"/> on, read lazily. A damaged or missing batch throws an <see cref="IOException"/>. They are valid only inside the callback of <see cref="IPartitionLog.RecoverProducers"/>.</param>
/// <param name="IsInline">The snapshot is from <see cref="ILogListener.TakeInlineSnapshot"/>, so the log has no file of it.</param>
public sealed record RecoveredProducers(Offset Offset, IReadOnlyList<ProducerSnapshotEntry> Snapshot, IEnumerable<RecordBatchHeader> Batches, bool IsInline = false)
{
    /// <summary>The same headers without the checks that end <see cref="Batches"/> at the first damage. They tell what a fenced log may have beyond it.</summary>
    public IEnumerable<RecordBatchHeader> UncheckedBatches { get; init; } = [];

    /// <summary><see cref="Batches"/> with their markers; null if the log has only the headers at hand.</summary>
    public IEnumerable<CheckedBatch>? Checked { get; init; }

    /// <summary>The batches from the log's start up to <see cref="Offset"/>.</summary>
    public IEnumerable<CheckedBatch> Earlier { get; init; } = [];

    /// <summary>Null in a log without files.</summary>
    public AbortIndexes? AbortIndexes { get; init; }
}
