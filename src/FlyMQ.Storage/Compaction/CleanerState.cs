using FlyMQ.Records;

namespace FlyMQ.Storage.Compaction;

/// <summary>The cleaner's part of one log. Any thread may read it; each member says who writes.</summary>
public sealed class CleanerState
{
    private volatile CleanerProgress _progress = CleanerProgress.None;
    private volatile CleaningFigures _figures = new();
    private long _checkpointedStart;
    private long _checkpointedBelow;
    private long _snapshotAt;
    private long _erasedBelow;
    private int _truncations;

    /// <summary>Replaced under the log's gate.</summary>
    public CleanerProgress Progress
    {
        get => _progress;
        set => _progress = value;
    }

    /// <summary>Raised under the log's gate. See <see cref="IPartitionLog.CleanedRecords"/>.</summary>
    public long CleanedRecords
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Replaced by the cleaner.</summary>
    public CleaningFigures Figures
    {
        get => _figures;
        set => _figures = value;
    }

    /// <summary>The log's start in the checkpoint on disk. A crash may undo a later one.</summary>
    public Offset CheckpointedStart => new(Volatile.Read(ref _checkpointedStart));

    /// <summary>The base of the last segment in the checkpoint on disk. No replay writes to the segments before it.</summary>
    public Offset CheckpointedBelow => new(Volatile.Read(ref _checkpointedBelow));

    /// <summary>A start needs no batch below this offset to know the producers.</summary>
    public Offset SnapshotAt => new(Volatile.Read(ref _snapshotAt));

    /// <summary>A pass is void if this has changed since it was planned.</summary>
    public int Truncations => Volatile.Read(ref _truncations);

    /// <summary>The cleaner's. Where the last pass would have ended if its memory had been enough.</summary>
    public Offset Goal { get; set; }

    /// <summary>The cleaner's. How far another replica waits for this one to clean, and since which timestamp.</summary>
    public (Offset UpTo, long Since)? Awaited { get; set; }

    /// <summary>The cleaner's. The first offset of an open transaction in a closed segment, and since which timestamp.</summary>
    public (Offset At, long Since)? Blocked { get; set; }

    /// <summary>The cleaner's. The timestamp of the last failure.</summary>
    public long? FailedAt { get; set; }

    /// <summary>The cleaner's. Its last pass has met a damaged batch.</summary>
    public bool HasPassFoundDamage { get; set; }

    /// <summary>The cleaner's. The same of its last rewrite.</summary>
    public bool HasRewriteFoundDamage { get; set; }

    /// <summary>The cleaner's. No segment has a record below this offset, as far as this process has looked.</summary>
    public Offset ErasedBelow
    {
        get => new(Volatile.Read(ref _erasedBelow));
        set => Volatile.Write(ref _erasedBelow, value.Value);
    }

    /// <summary>The settler's. The log's start when it last planned rewrites.</summary>
    public Offset SeenStart { get; set; }

    /// <summary>Called by the settler, and at start.</summary>
    public void Checkpointed(Offset start, Offset lastSegment, Offset snapshot)
    {
        Volatile.Write(ref _checkpointedStart, start.Value);
        Volatile.Write(ref _checkpointedBelow, lastSegment.Value);
        Volatile.Write(ref _snapshotAt, snapshot.Value);
    }

    /// <summary>Called by the settler before it cuts the log, and again afterwards: a pass may be planned in between.</summary>
    public void NoteTruncation() => Interlocked.Increment(ref _truncations);
}
