using FlyMQ.Records;

namespace FlyMQ.Storage.Settling;

/// <summary>A checkpoint that is being written.</summary>
/// <param name="CoveredSequence">The last journal record that is no longer needed once the checkpoint is written.</param>
/// <param name="Generation">The generation of the journal file that a replay begins with.</param>
/// <param name="IsWhole">False when some records did not fit on the disk and stay in memory. Then the journal keeps all its files.</param>
/// <param name="Logs">The logs that have changed.</param>
/// <param name="Fences">Why logs are out of service for good.</param>
internal sealed record CheckpointRound(
    long CoveredSequence, long Generation, bool IsWhole, IReadOnlyList<LogFlush> Logs, IReadOnlyDictionary<TopicIdPartition, string> Fences)
{
    private volatile bool _isFlushed;

    /// <inheritdoc cref="Recovery.StoreCheckpoint.IsJournalBegun"/>
    public bool IsJournalBegun { get; init; }

    /// <summary>The reason why the checkpoint was not written; null if it was.</summary>
    public Exception? Failure { get; set; }

    /// <summary>True when the flushing thread has finished, with or without a failure.</summary>
    public bool IsFlushed
    {
        get => _isFlushed;
        set => _isFlushed = value;
    }
}
