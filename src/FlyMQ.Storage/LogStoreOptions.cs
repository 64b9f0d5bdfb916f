using System.Security.Cryptography;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Kept;

namespace FlyMQ.Storage;

/// <summary>The settings of a <see cref="LogStore"/> (configuration section <c>storage</c>).</summary>
public sealed record LogStoreOptions
{
    /// <summary>The default of <see cref="OpenLogFiles"/>.</summary>
    public const int ManyLogFiles = 4096;

    /// <summary>The folder that holds <c>topics/</c>, <c>journal/</c> and the checkpoint.</summary>
    public required string DataDir { get; init; }

    public SyncMode Sync { get; init; } = SyncMode.Commit;

    public int SyncIntervalMs { get; init; } = 1000;

    /// <summary>Appends of logs that may not use the reserve are refused below this, plus the room for later files (<see cref="SpaceWatch.BytesNeeded"/>).</summary>
    public long MinFreeBytes { get; init; } = 512L << 20;

    /// <summary>Memory for records that are not in their segments yet; past it producers wait.</summary>
    public long TailMemoryBytes { get; init; } = 256L << 20;

    /// <summary>Lowers a limit while the process is low on memory. Null if <see cref="TailMemoryBytes"/> always holds.</summary>
    public Func<long, long>? LimitNow { get; init; }

    /// <summary>Lets a busy settler write large pieces past the page cache.</summary>
    public bool DirectWrites { get; init; } = true;

    /// <summary><c>storage.huge_pages</c>: with <see cref="SyncMode.Commit"/>, a busy store asks for huge pages for its tails.</summary>
    public bool HugePages { get; init; } = true;

    /// <summary><c>storage.scheduler_hints</c>: the journal's writer gets a busy core before the settler does.</summary>
    public bool SchedulerHints { get; init; } = true;

    public int JournalFileBytes { get; init; } = 64 << 20;

    /// <summary>The most that the journal takes. On a disk with little room it takes an eighth of the most that was free since the start, and two files at least.</summary>
    public long JournalBytes { get; init; } = 1L << 30;

    public long RetentionCheckIntervalMs { get; init; } = 300_000;

    public CleanerOptions Cleaner { get; init; } = new();

    /// <summary>Returns the cleaner's options if they can be changed while the store runs. Null if <see cref="Cleaner"/> always holds. Called from any thread.</summary>
    public Func<CleanerOptions>? CleanerNow { get; init; }

    /// <summary>The time between the settler's turns while there is something to settle, unless somebody wakes it.</summary>
    public TimeSpan SettleInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>The longest time between its turns while there is nothing to settle.</summary>
    public TimeSpan IdleInterval { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The time that a clean stop may spend on taking deleted records out of segments and kept files.</summary>
    public TimeSpan EraseAtStop { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The size of the pieces of memory that the journal is written from; a larger batch gets one of its own.</summary>
    public int ChunkBytes { get; init; } = 1 << 20;

    /// <summary>
    /// The most log files of segments that are open at a time; past it one is closed for the next to be opened. All else the store opens is a handful of files at a time, and
    /// those of the journal.
    /// </summary>
    public int OpenLogFiles { get; init; } = ManyLogFiles;

    /// <summary>Memory for the index entries of all segments that their files do not have yet. Past it the settler writes some to the files before a checkpoint does.</summary>
    public long IndexMemoryBytes { get; init; } = 64L << 20;

    /// <summary>The bytes of a log between two index samples of a checkpoint (docs/decisions/0016).</summary>
    public int IndexSampleIntervalBytes { get; init; } = 256 << 10;

    /// <summary>The most index samples in a checkpoint, for all logs together. Each takes about 40 bytes.</summary>
    public int IndexSamples { get; init; } = 16 << 10;

    /// <summary>
    /// With so many segments in the store, logs begin new ones by size only, but for the three that each log may have. Otherwise a client could fill the disk with the files of small segments.
    /// </summary>
    public int SmallSegments { get; init; } = 100_000;

    /// <summary>From so many files on, a checkpoint flushes the file system as a whole, which is quicker than one flush for each file.</summary>
    public int FlushedTogether { get; init; } = 16;

    /// <summary>The buckets of the histogram of flushes.</summary>
    public LatencyBuckets LatencyBuckets { get; init; } = LatencyBuckets.Default;

    /// <summary>Draws the secret that tells the journal's records from what clients write into values. A simulation passes numbers that it can repeat.</summary>
    public Func<uint> NewSecret { get; init; } = static () => BitConverter.ToUInt32(RandomNumberGenerator.GetBytes(sizeof(uint)));

    /// <summary><c>storage.write_once</c>: under heavy load, large batches stay in the journal's files and are not copied to segments.</summary>
    public bool WriteOnce { get; init; } = true;

    public KeepingRules Keeping { get; init; } = new();

    /// <summary>True once the data folder is marked with a format that has kept files. Asked by the settler.</summary>
    public Func<bool> HasKeptFormat { get; init; } = static () => false;

    /// <summary>False: nothing happens by itself; the owner calls <see cref="LogStore.FlushOnce"/>, <see cref="LogStore.SettleOnce"/>, <see cref="LogStore.CheckpointOnce"/> (simulation).</summary>
    public bool Threads { get; init; } = true;
}
