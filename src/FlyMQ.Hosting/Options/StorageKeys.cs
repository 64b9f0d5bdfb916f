using FlyMQ.Storage;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

public static class StorageKeys
{
    private const int Mebi = 1024 * 1024;

    public static readonly OptionSection Section = new("storage", "How records reach the disk.");

    private static readonly LogStoreOptions Defaults = new() { DataDir = BrokerKeys.DataDir.Default };

    public static readonly OptionKey<SyncMode> Sync = Section.Key(
        "sync", Choice(("commit", SyncMode.Commit), ("interval", SyncMode.Interval), ("none", SyncMode.None)), Defaults.Sync,
        "When records are flushed to stable storage. commit: before a produce is answered. interval: every sync_interval_ms. none: when the operating system likes. "
        + "Records that were acknowledged or read by a consumer survive a killed process in every mode. Only with commit do all of them survive a power failure.");

    public static readonly OptionKey<int> SyncIntervalMs = Section.Key(
        "sync_interval_ms", Whole(1, 3_600_000), Defaults.SyncIntervalMs, "With sync=interval: how often records are flushed.");

    public static readonly OptionKey<long> MinFreeBytes = Section.Key(
        "min_free_bytes", Long(0), Defaults.MinFreeBytes,
        "The free disk space below which produces are refused with KAFKA_STORAGE_ERROR. Unless it is 0, the broker adds 20 KiB for each partition and 8 KiB for each segment, for files that it writes later. Reads go on, and produces are accepted again once there is room. Below a quarter of the configured value, or 256 MiB if that is less, commits of offsets and changes of groups are refused too.");

    public static readonly OptionKey<long> TailMemoryBytes = Section.Key(
        "tail_memory_bytes", Long(8L * Mebi), Defaults.TailMemoryBytes,
        "The maximum memory for records that are in the journal and not yet in their segments, over all partitions. Above it produces wait.");

    public static readonly OptionKey<bool> DirectWrites = Section.Key(
        "direct_writes", OptionTypes.Boolean, Defaults.DirectWrites,
        "Whether a busy broker keeps segments out of the page cache (large pieces by O_DIRECT) for partitions that have no reader behind their newest records. That saves CPU time. A consumer that comes later reads from the disk.");

    public static readonly OptionKey<bool> WriteOnce = Section.Key(
        "write_once", OptionTypes.Boolean, Defaults.WriteOnce,
        "Whether batches of 32 KiB or more [stay in the journal's files](operations.md#kept-batches) under heavy load, instead of being copied to their segments. That halves the writes to the disk. Kafka's tools cannot read such segments.");

    public static readonly OptionKey<long> WriteOnceBytesPerSecond = Section.Key(
        "write_once_bytes_per_second", Long(0), Defaults.Keeping.MinBytesPerSecond, "The intake of large batches from which storage.write_once applies.");

    public static readonly OptionKey<bool> HugePages = Section.Key(
        "huge_pages", OptionTypes.Boolean, Defaults.HugePages,
        "Whether the broker asks Linux for transparent huge pages for tail memory beyond the first 4 MiB. The journal is written faster from them. Only used with storage.sync=commit. Linux may pause produces while it defragments memory for a new one.");

    public static readonly OptionKey<bool> SchedulerHints = Section.Key(
        "scheduler_hints", OptionTypes.Boolean, Defaults.SchedulerHints,
        "Whether the broker asks Linux to run the journal's writer first on a busy core, and the thread that writes segments last. Both hints need Linux 6.12, and the writer's needs storage.sync=commit. Switch this off if a system call filter kills the process for sched_setattr.");

    public static readonly OptionKey<int> JournalFileBytes = Section.Key(
        "journal_file_bytes", Whole(Mebi, 1024 * Mebi), Defaults.JournalFileBytes, "The size of one file of the journal.");

    public static readonly OptionKey<long> JournalBytes = Section.Key(
        "journal_bytes", Long(2L * Mebi), Defaults.JournalBytes, 
        "The size of the journal. Beyond it, producers fill the tails and then wait for a checkpoint. Segments are flushed each time a quarter of it is full, or up to a half on a very fast disk. A start after a crash replays that part. On a disk with little room the journal takes an eighth of what is free at the start, and grows when more is free.");

    public static readonly OptionKey<long> RetentionCheckIntervalMs = Section.Key(
        "retention_check_interval_ms", Long(1), Defaults.RetentionCheckIntervalMs, "How often the broker looks for segments that retention may delete. An idle broker looks twice a second at most.",
        "log.retention.check.interval.ms");

    public static readonly OptionKey<long> CleanerBackoffMs = Section.Key(
        "cleaner_backoff_ms", Long(0), Defaults.Cleaner.BackoffMs, "How often the broker looks for [compacted logs](compaction.md) to clean. An idle broker looks twice a second at most.",
        CleanerSettings.Backoff, dynamic: true);

    public static readonly OptionKey<long> CleanerBufferBytes = Section.Key(
        "cleaner_buffer_bytes", Long(CleanerSettings.LeastBufferBytes), Defaults.Cleaner.KeyMapBytes,
        "The maximum memory for the keys of one pass of the cleaner, 31 bytes for each. With more keys a log takes several passes. At most 2 GiB are used.",
        CleanerSettings.Buffer, dynamic: true);

    public static readonly OptionKey<long> CleanerMaxBytesPerSecond = Section.Key(
        "cleaner_max_bytes_per_second", Long(0), 0L, "The most bytes a second that the cleaner reads and writes together; 0 for no limit.",
        CleanerSettings.Rate, dynamic: true);

    public static LogStoreOptions Read(OptionValues values) => new()
    {
        DataDir = values.Get(BrokerKeys.DataDir),
        Sync = values.Get(Sync),
        SyncIntervalMs = values.Get(SyncIntervalMs),
        MinFreeBytes = values.Get(MinFreeBytes),
        TailMemoryBytes = values.Get(TailMemoryBytes),
        DirectWrites = values.Get(DirectWrites),
        WriteOnce = values.Get(WriteOnce),
        Keeping = Defaults.Keeping with { MinBytesPerSecond = values.Get(WriteOnceBytesPerSecond) },
        HugePages = values.Get(HugePages),
        SchedulerHints = values.Get(SchedulerHints),
        JournalFileBytes = values.Get(JournalFileBytes),
        JournalBytes = values.Get(JournalBytes),
        RetentionCheckIntervalMs = values.Get(RetentionCheckIntervalMs),
        Cleaner = CleanerSettings.Of(values.Get(CleanerBackoffMs), values.Get(CleanerBufferBytes), values.Get(CleanerMaxBytesPerSecond)),
        LatencyBuckets = values.Get(MetricsKeys.LatencyBuckets),
    };
}
