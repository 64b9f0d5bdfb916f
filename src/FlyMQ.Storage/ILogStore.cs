using FlyMQ.Records;

namespace FlyMQ.Storage;

/// <summary>
/// All partition logs of this node and the journal they share. Opening recovers: replays the journal over the segments, reports progress, and
/// ends with every log that was found in <see cref="Logs"/>. Safe to call from any thread.
/// </summary>
public interface ILogStore : ITailMemory, IAsyncDisposable
{
    /// <summary>Every log there is, those found at start included.</summary>
    IReadOnlyCollection<IPartitionLog> Logs { get; }

    IPartitionLog? Find(TopicIdPartition id);

    /// <summary>
    /// Creates the log's folder, <c>partition.metadata</c> in it, durably; or answers with the log that is there. A log that <see cref="SetAsideAsync"/> had taken
    /// away comes back with all its records.
    /// </summary>
    /// <exception cref="IOException">It could not be created; nothing is left behind.</exception>
    ValueTask<IPartitionLog> CreateAsync(TopicIdPartition id, string topic, LogConfig config);

    /// <summary>The same for several partitions of one topic, on a thread of its own. It creates none if they would take the disk's reserve, unless their configuration allows that.</summary>
    /// <exception cref="IOException">Not all could be created; those that were stay, and are found when it is tried again.</exception>
    ValueTask<IReadOnlyList<IPartitionLog>> CreateAsync(string topic, IReadOnlyList<TopicIdPartition> ids, LogConfig config);

    /// <summary>
    /// Forgets logs at once (appends and reads of them answer <see cref="LogFault.Fenced"/>). Ids without a log are ignored.
    /// Durable when it returns: a restart does not bring them back, and their names are free. The room on the disk comes back later, because large files take long to remove.
    /// The exception is a folder that the disk fails to rename or delete. The store logs that and tries again later, and until then a restart may find the log.
    /// </summary>
    ValueTask DeleteAsync(IReadOnlyCollection<TopicIdPartition> ids);

    /// <summary>Deletes logs so that they can be created again, empty, under the same ids. Neither the journal nor the checkpoint has anything of them afterwards.</summary>
    /// <exception cref="IOException">They may be gone, but must not be created before a later call has succeeded.</exception>
    ValueTask DiscardAsync(IReadOnlyCollection<TopicIdPartition> ids) => DeleteAsync(ids);

    /// <summary>
    /// Takes logs that the cluster's metadata does not know out of the store and keeps their files under another name. Durable when it returns.
    /// </summary>
    /// <exception cref="IOException">Not all could be set aside; those that were not are still in <see cref="Logs"/>.</exception>
    ValueTask SetAsideAsync(IReadOnlyCollection<TopicIdPartition> ids);

    /// <summary>Why that many logs more cannot be created now, in a sentence; null when there is room for them.</summary>
    string? RefusalOf(int newLogs);

    /// <summary>Why the store takes no more writes at all until a restart (a failed flush of the journal); null while it does.</summary>
    string? Failure { get; }

    /// <summary>How far the store's threads have come. No lock.</summary>
    StorageProgress Progress => default;

    /// <summary>
    /// Completes at once while the tails have room, else when the settler has made some or has found the disk full. Called before a produce is appended: the bound on
    /// tail memory is the back-pressure.
    /// </summary>
    ValueTask WaitForRoomAsync(CancellationToken cancellation);

    /// <summary>
    /// The time that a producer should wait before it appends so many bytes. It is zero until the tails are three quarters full, and then grows with them and with the bytes. So the producers that
    /// send most are slowed down, and the others do not have to wait for room.
    /// </summary>
    TimeSpan PauseBefore(long bytes);

    /// <summary>
    /// Ends the store cleanly: everything appended is settled, flushed and checkpointed, and a marker says so, which makes the next start
    /// independent of the size of the logs. After it only <see cref="IAsyncDisposable.DisposeAsync"/> may be called.
    /// Disposing without it leaves what a crash would leave.
    /// </summary>
    ValueTask CloseCleanlyAsync(CancellationToken cancellation);
}

/// <summary>The memory that the tails of all logs share, and the room on the disk behind it. Safe to use from any thread.</summary>
public interface ITailMemory
{
    /// <summary>True while producers wait for the settler to give memory back.</summary>
    bool TailsAreFull { get; }

    /// <summary>True while appends are refused with <see cref="LogFault.StorageFull"/> (<c>storage.min_free_bytes</c>, no room for the journal at all, or none for segments while the tails are full). Near that point, a burst may be refused earlier.</summary>
    bool IsFull { get; }

    /// <summary>True while the disk has less than a quarter of <c>storage.min_free_bytes</c>, and less than 256 MiB. Logs that may use the reserve should then append only what makes room.</summary>
    bool IsReserveLow { get; }

    /// <summary>
    /// True while <see cref="IsReserveLow"/> is, and while it may be once the settler has caught up. Logs that may use the reserve should wait then, because their appends will soon be refused.
    /// </summary>
    bool IsReserveAtRisk { get; }

    /// <summary>True while records cannot leave the tails because the disk has no room for them, whatever <c>storage.min_free_bytes</c> is.</summary>
    bool LacksRoom { get; }

    /// <summary>Has the settler take its next turn now. Otherwise that turn is up to half a second away, or five seconds while nothing is appended.</summary>
    void SettleSoon();
}

/// <summary>When the journal is flushed (<c>storage.sync</c>).</summary>
public enum SyncMode
{
    /// <summary>Before a batch counts as safe; one flush serves all batches that arrived meanwhile.</summary>
    Commit,

    /// <summary>Written at once, flushed every <c>storage.sync_interval_ms</c>. A batch counts as safe when it is written: a killed process loses nothing, a power failure may.</summary>
    Interval,

    /// <summary>Written at once, flushed when the operating system likes. A batch counts as safe when it is written, as with <see cref="Interval"/>.</summary>
    None,
}
