namespace FlyMQ.Storage.Kept;

/// <summary>Says which batches stay in the journal's file for good, and are not copied (docs/decisions/0081).</summary>
public sealed record KeepingRules
{
    /// <summary>A smaller batch is copied to its segment. Each kept one costs its readers a read of its own.</summary>
    public int MinBatchBytes { get; init; } = 32 << 10;

    /// <summary><c>storage.write_once_bytes_per_second</c>. The disk has time to write less twice, and segments then have all their bytes.</summary>
    public long MinBytesPerSecond { get; init; } = 16 << 20;

    /// <summary>True keeps the first file of a process, which has none before it to judge by. For tests.</summary>
    public bool KeepsFirstFile { get; init; }

    /// <summary>Judges the next file by the one that is full. A reused file flushes faster, which small batches need.</summary>
    /// <param name="largeBytes">Its bytes of batches that could be kept.</param>
    /// <param name="allBytes">All its bytes.</param>
    /// <param name="took">The time in which it was filled.</param>
    public bool KeepsNextFile(long largeBytes, long allBytes, TimeSpan took) =>
        2 * largeBytes >= allBytes && largeBytes >= MinBytesPerSecond * took.TotalSeconds;
}
