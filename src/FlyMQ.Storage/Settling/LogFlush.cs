using FlyMQ.Records;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Settling;

/// <summary>One log's part in a checkpoint that is under way.</summary>
/// <param name="Log">The log.</param>
/// <param name="Checkpoint">The end of the log when the settler began the checkpoint. It holds once the segments and indexes are on disk.</param>
/// <param name="Segments">The segments that have to be flushed. Each has a reference, so that its files stay.</param>
/// <param name="TrustVersion">The <see cref="ProducerSnapshots.TrustVersion"/>, read before the two values below.</param>
/// <param name="NewestSnapshot">The newest snapshot of producers that was known to be intact by then.</param>
/// <param name="UnflushedSnapshots">The snapshots that had to be flushed by then.</param>
internal sealed record LogFlush(PartitionLog Log, LogCheckpoint Checkpoint, IReadOnlyList<SegmentFlush> Segments, int TrustVersion, Offset NewestSnapshot, Offset[] UnflushedSnapshots)
{
    /// <summary>False if a snapshot was found damaged, failed to flush, or was replaced since the checkpoint began.</summary>
    public bool TrustsSnapshots => TrustVersion == Log.Snapshots.TrustVersion;

    /// <summary>The snapshot that replaces older ones and the segments below it; 0 if there is none.</summary>
    public Offset TrustedSnapshot => TrustsSnapshots ? NewestSnapshot : Offset.Zero;

    /// <summary>Nobody needs what lies below, once all of this is on disk.</summary>
    public Offset Superfluous => Checkpoint.SuperfluousBelow(TrustedSnapshot);

    public bool HasIndexesOrSnapshots => UnflushedSnapshots.Length > 0 || Segments.Any(s => s.Indexes is not null);

    public void FlushLogFiles()
    {
        foreach (var (segment, _, _) in Segments)
        {
            segment.FlushLog();
        }
    }

    /// <inheritdoc cref="Segment.ConfirmSync"/>
    public void ConfirmSync(string synced)
    {
        foreach (var (segment, _, _) in Segments)
        {
            segment.ConfirmSync(synced);
        }
    }

    public void WriteIndexes(bool flush)
    {
        foreach (var (segment, _, indexes) in Segments)
        {
            if (indexes is { } entries)
            {
                segment.WriteIndexes(entries, flush);
            }
        }
    }

    /// <summary>Called when everything is on disk.</summary>
    /// <returns>The log's line in the checkpoint.</returns>
    public LogCheckpoint Done()
    {
        foreach (var (segment, _, indexes) in Segments)
        {
            if (indexes is { } entries)
            {
                segment.IndexesSaved(entries);
            }
        }

        // Samples continue the entries that were saved when they were taken. A reader may have found those lost since.
        var saved = Log.Settled.SavedEntriesAt(Checkpoint.SegmentBase);
        return saved == Checkpoint.Entries ? Checkpoint : Checkpoint with { Entries = saved, Samples = [] };
    }
}
