using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;

namespace FlyMQ.Storage.Settling;

/// <summary>
/// Deletes segments while the disk has no room for the checkpoint that would allow it. It records the new start offsets in the <see cref="StartsFile"/>, which needs no new block. Called by the settler
/// while no checkpoint is under way.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="logs">The logs of the store.</param>
/// <param name="queue">Says that something could not be written.</param>
/// <param name="checkpointer">Knows the checkpoint that is on disk.</param>
/// <param name="file">The file of start offsets.</param>
/// <param name="sync">Tells whether the records in the journal are on disk.</param>
internal sealed class RoomMaker(LogStore store, ConcurrentDictionary<TopicIdPartition, PartitionLog> logs, SettleQueue queue, Checkpointer checkpointer, StartsFile file, SyncMode sync)
{
    /// <summary>Only a checkpoint makes entries free again, so the others are kept for deletions that make room for one.</summary>
    private const int MaxEntriesThatFreeNothing = StartsFile.MaxEntries / 2;

    // The entries of the file that no checkpoint covers yet.
    private Dictionary<TopicIdPartition, RaisedStart> _written = [];

    /// <summary>Called when the store has recovered.</summary>
    /// <param name="uncovered">The entries of the file that are still needed, because the start found no room for a checkpoint.</param>
    public void Restore(IEnumerable<KeyValuePair<TopicIdPartition, RaisedStart>> uncovered)
    {
        _written = new Dictionary<TopicIdPartition, RaisedStart>(uncovered);
        Try(file.Reserve);
    }

    /// <summary>Called after each checkpoint. That has all start offsets, and the disk may have room for the file.</summary>
    public void Checkpointed() => Restore([]);

    /// <summary>Raises the start of the logs that have segments to delete, and deletes these.</summary>
    public void DeleteSegments() => Raise(Candidates(logs.Values).Where(c => c.Bytes > 0).OrderByDescending(c => c.Bytes));

    /// <summary>Raises the start of one log, also if that deletes no segment.</summary>
    public void RaiseStartOf(PartitionLog log) => Raise(Candidates([log]));

    // Internal logs are left out. They give up records that they have copied, and the copies may not be on disk.
    private IEnumerable<Candidate> Candidates(IEnumerable<PartitionLog> among) =>
        from log in among
        where log.IsIn(logs) && log.FenceReason is null && !log.Config.MayUseReserve
        let start = StartOf(log)
        select new Candidate(log, start, log.State.Segments.TakeWhile(s => s.BaseOffset < start.FirstSegment).Sum(s => s.Size));

    private RaisedStart StartOf(PartitionLog log)
    {
        store.Stepped();
        var recoveryPoint = checkpointer.Of(log.Id).RecoveryPoint;
        var start = log.Settled.StartWithoutCheckpoint(recoveryPoint);
        // If a power loss can take the journal's records, the log must not start after those that are safe. Its producers would be read from a log with a hole.
        return sync == SyncMode.Commit ? start : start with { StartOffset = Offset.Min(start.StartOffset, Offset.Max(recoveryPoint, start.FirstSegment)) };
    }

    // Finding the candidates flushes snapshots, which can fail.
    private void Raise(IEnumerable<Candidate> lazyCandidates)
    {
        // The halves may have more entries together than one holds, if an earlier start could not read them.
        if (!file.IsReserved || store.Failure is not null || _written.Count > StartsFile.MaxEntries)
        {
            return;
        }

        var candidates = new List<Candidate>();
        if (!Try(() => candidates.AddRange(lazyCandidates), "A producer snapshot"))
        {
            return;
        }

        var starts = new Dictionary<TopicIdPartition, RaisedStart>(_written);
        var raised = new List<Candidate>();
        foreach (var candidate in candidates.Where(c => starts.Count < (c.Bytes > 0 ? StartsFile.MaxEntries : MaxEntriesThatFreeNothing) || starts.ContainsKey(c.Log.Id)))
        {
            starts[candidate.Log.Id] = candidate.Start.With(starts.GetValueOrDefault(candidate.Log.Id));
            raised.Add(candidate);
        }

        if (raised.Count == 0 || !Try(() => Write(raised, starts)))
        {
            return;
        }

        _written = starts;
        foreach (var (log, start, _) in raised)
        {
            checkpointer.Add(log);
            foreach (var segment in log.Settled.StartAt(start))
            {
                store.DeleteSegment(log, segment);
            }
        }
    }

    private void Write(List<Candidate> raised, Dictionary<TopicIdPartition, RaisedStart> starts)
    {
        // The snapshots that replace the segments are on disk, but their names may not be.
        foreach (var (log, _, _) in raised.Where(c => c.Start.FirstSegment > c.Start.NoProducersBelow))
        {
            store.Stepped();
            log.SideFiles.SyncFolder();
        }

        file.Write(starts);
    }

    private bool Try(Action write, string what = StartsFile.FileName)
    {
        try
        {
            write();
            return true;
        }
        catch (StorageShortageException e)
        {
            // The next checkpoint leads here again.
            queue.SayStalled(e);
        }
        catch (IOException e)
        {
            store.Fail(e, $"{what} could not be written ({e.Message}). What was acknowledged is in the journal; the broker takes no more writes until it is restarted.");
        }

        return false;
    }

    /// <param name="Log">The log.</param>
    /// <param name="Start">Its entry in the file.</param>
    /// <param name="Bytes">The size of the segments that can be deleted then.</param>
    private readonly record struct Candidate(PartitionLog Log, RaisedStart Start, long Bytes);
}
