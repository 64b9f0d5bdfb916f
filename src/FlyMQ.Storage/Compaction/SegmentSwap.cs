using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Compaction;

/// <summary>Replaces segments of a log by their cleaned copy. Called by the settler while no checkpoint is under way.</summary>
internal sealed class SegmentSwap(LogStore store, PartitionLog log)
{
    private readonly LogState _state = log.State;

    /// <exception cref="RecordsGoneException">Retention has taken one of the old segments. Nothing has changed.</exception>
    /// <exception cref="IOException">Nothing has changed, or the store has failed.</exception>
    public void Run(Segment[] old, Segment cleaned, CleanerProgress progress, SwapFile swap)
    {
        var segments = _state.Segments;
        var first = Array.IndexOf(segments, old[0]);
        if (first < 0)
        {
            throw new RecordsGoneException($"{old[0].LogPath} was deleted.");
        }

        var below = _state.Cleaner.CheckpointedBelow;
        Segment[] after = [.. segments[..first], cleaned, .. segments[(first + old.Length)..]];
        var record = new SwapRecord(
            progress,
            cleaned.BaseOffset,
            after[first + 1].BaseOffset,
            below,
            [.. after.Where(segment => segment.BaseOffset < below).Select(SettledLog.NoteOf)]
        );
        // Its name is about to be the new segment's, while readers still find it in the log.
        if (!old[0].TryKeepOpen())
        {
            throw new TooManyOpenFilesException("Slow readers keep too many deleted segments open.");
        }

        try
        {
            swap.Commit(record);
            old[0].KeepForReaders();
            swap.Rename(cleaned.BaseOffset);
            Replace(first, old, cleaned, progress);
        }
        catch (Exception e)
        {
            // No checkpoint may be written now: it could name segments that the next start replaces.
            store.Fail(
                e,
                $"Cleaned segments of {log.Folder} could not be swapped in ({e.Message}). Nothing is lost; the broker takes no more writes until it is restarted."
            );
            throw;
        }

        store.QueueToSettle(log);
    }

    private void Replace(int first, Segment[] old, Segment cleaned, CleanerProgress progress)
    {
        lock (_state.Gate)
        {
            // A follower may have appended after a gap meanwhile.
            var gapsBelow = Offset.Max(progress.GapsBelow, _state.Cleaner.Progress.GapsBelow);
            _state.Cleaner.Progress = progress with { GapsBelow = gapsBelow };
            _state.Cleaner.CleanedRecords += Math.Max(0, old.Sum(one => one.Records.Value) - cleaned.Records.Value);
            _state.ReplaceSegments(first, old.Length, cleaned);
            _state.Records.CountBelowStart();
        }

        old[0].Release();
        foreach (var segment in old.AsSpan(1))
        {
            // An open file is freed in steps, and not by the settler.
            if (segment.Size > FileShrinker.StepBytes)
            {
                segment.TryKeepOpen();
            }

            segment.Unlink();
        }
    }
}
