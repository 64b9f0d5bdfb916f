using FlyMQ.Storage.Compaction;

namespace FlyMQ.Storage;

/// <summary>The part of a topic's configuration that its logs use. Times in milliseconds, sizes in bytes, −1 without limit.</summary>
public sealed record LogConfig
{
    /// <summary>The unsettled bytes at which the writer of an internal log has to wait while the tails or the disk are full. A start without room relies on this limit.</summary>
    public const int UnsettledBytesWhenFull = 1 << 20;

    public static readonly LogConfig Default = new();

    public int SegmentBytes { get; init; } = 1 << 30;

    public long SegmentMs { get; init; } = 7L * 24 * 60 * 60 * 1000;

    public long SegmentJitterMs { get; init; }

    public int SegmentIndexBytes { get; init; } = 10 * 1024 * 1024;

    public int IndexIntervalBytes { get; init; } = 4096;

    public long RetentionMs { get; init; } = 7L * 24 * 60 * 60 * 1000;

    public long RetentionBytes { get; init; } = -1;

    /// <summary>False: retention deletes nothing but what lies below the start offset (<c>cleanup.policy</c> without <c>delete</c>).</summary>
    public bool Delete { get; init; } = true;

    /// <summary>Null: the cleaner leaves the log alone.</summary>
    public CompactionConfig? Compaction { get; init; }

    public long FileDeleteDelayMs { get; init; } = 60_000;

    public bool Preallocate { get; init; }

    /// <summary>Internal logs go on when clients' logs are refused for lack of room: the reserve is theirs.</summary>
    public bool MayUseReserve { get; init; }
}
