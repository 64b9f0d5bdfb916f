namespace FlyMQ.Storage.Compaction;

/// <summary>The limits of a node's log cleaner.</summary>
public sealed record CleanerOptions
{
    /// <summary>The time between two looks for logs to clean.</summary>
    public long BackoffMs { get; init; } = 5000;

    /// <summary>The most memory for the <see cref="KeyMap"/>. It is taken only during a pass.</summary>
    public long KeyMapBytes { get; init; } = 128L << 20;

    /// <summary>The limit on bytes read and written together.</summary>
    public double MaxBytesPerSecond { get; init; } = double.MaxValue;

    /// <summary>The most transactions that a pass remembers. With more, it ends early.</summary>
    public int MaxTransactions { get; init; } = 100_000;

    /// <summary>The most bytes that a batch may have when it is decompressed.</summary>
    public int MaxOpenedBytes => (int)Math.Clamp(KeyMapBytes, 16 << 20, 1 << 30);
}
