using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Settling;

/// <summary>
/// Writes the store's checkpoint: the record of what is safely in segments. There is one checkpoint at a time, in three steps. <see cref="Begin"/>: the settler notes
/// where each log ends. <see cref="Flush"/>: another thread flushes the files and writes the checkpoint, while the settler goes on. <see cref="End"/>: the settler
/// takes over the result, and learns which segments it can delete.
/// </summary>
/// <param name="files">The file system.</param>
/// <param name="options">The folder of the checkpoint, and the number of files that are flushed together.</param>
/// <param name="logs">The store's logs.</param>
/// <param name="events">Told of snapshots that cannot be deleted.</param>
/// <param name="stepped">Called for each log, so that the health check sees progress.</param>
internal sealed class Checkpointer(IFiles files, LogStoreOptions options, ConcurrentDictionary<TopicIdPartition, PartitionLog> logs, StorageEvents events, Action stepped)
{
    /// <summary>Samples only make a start quicker. With this much free space for each, they take about a hundredth of it.</summary>
    private const int FreeBytesOfSample = 4096;

    private readonly HashSet<PartitionLog> _changed = [];
    private Dictionary<TopicIdPartition, LogCheckpoint> _written = [];

    /// <summary>The last journal record that the checkpoint on disk covers.</summary>
    public long CoveredSequence { get; private set; }

    /// <summary>The generation of the journal file that a replay begins with.</summary>
    public long Generation { get; private set; }

    /// <summary>True when logs have changed since the last checkpoint began.</summary>
    public bool HasWork => _changed.Count > 0;

    /// <summary>Called at start with the checkpoint that was on disk.</summary>
    public void Restore(StoreCheckpoint checkpoint)
    {
        _written = checkpoint.Logs.Where(l => logs.ContainsKey(l.Key)).ToDictionary();
        (CoveredSequence, Generation) = (checkpoint.CoveredSequence, checkpoint.Generation);
    }

    /// <summary>Includes a log that has changed in the next checkpoint.</summary>
    public void Add(PartitionLog log) => _changed.Add(log);

    public void Forget(PartitionLog log) => _changed.Remove(log);

    /// <summary>A log's line in the checkpoint on disk.</summary>
    public LogCheckpoint Of(TopicIdPartition id) => _written.GetValueOrDefault(id, LogCheckpoint.Empty);

    /// <summary>Called by the settler when everything is settled. Notes where the logs end.</summary>
    /// <param name="covered">The last journal record that is settled. All before it are, too.</param>
    /// <param name="generation">The oldest journal file that is still needed after this checkpoint.</param>
    /// <param name="withIndexes">Writes the indexes whatever they hold, so that the next start has nothing to build.</param>
    public CheckpointRound Begin(long covered, long generation, bool withIndexes) => StartRound(covered, generation, isWhole: true, withIndexes);

    /// <summary>Called by the settler when the disk has no room for some batches, which stay in memory. Notes where the logs end. The journal keeps all its files.</summary>
    /// <param name="withIndexes">Writes the indexes whatever they hold, so that the next start has nothing to build.</param>
    public CheckpointRound BeginPart(bool withIndexes) => StartRound(CoveredSequence, Generation, isWhole: false, withIndexes);

    /// <summary>Flushes all that the checkpoint covers, then writes the checkpoint. Sets <see cref="CheckpointRound.Failure"/> if that fails. Otherwise deletes superseded snapshots.</summary>
    public void Flush(CheckpointRound round)
    {
        try
        {
            // Log files come first: a flushed one can be closed if the other files lack a handle.
            FlushLogFiles(round.Logs);
            FlushOtherFiles(round.Logs);
            var lines = new Dictionary<TopicIdPartition, LogCheckpoint>(_written);
            foreach (var flush in round.Logs)
            {
                lines[flush.Log.Id] = flush.Done();
            }

            foreach (var id in lines.Keys.Where(id => !logs.ContainsKey(id)).ToList())
            {
                lines.Remove(id);
            }

            LimitOptionalParts(lines);
            StoreCheckpoint.Write(files, options.DataDir, new StoreCheckpoint(round.CoveredSequence, round.Generation, lines, round.Fences) { IsJournalBegun = round.IsJournalBegun });
            _written = lines;
            DeleteSupersededSnapshots(round.Logs);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            round.Failure = e;
        }
        finally
        {
            // After any exception: the settler looks for it, and others wait for the settler.
            round.IsFlushed = true;
        }
    }

    /// <summary>Called by the settler after <see cref="Flush"/>. If the flush has failed, the next checkpoint includes the same logs again.</summary>
    /// <param name="round">The checkpoint that was flushed.</param>
    /// <param name="mayDrop">False during recovery, when partitions still need deleted records to restore their producers' sequences.</param>
    /// <returns>Segments below the start of their log, whose files can be deleted.</returns>
    public IReadOnlyList<(PartitionLog Log, Segment Segment)> End(CheckpointRound round, bool mayDrop)
    {
        if (round.Failure is not null)
        {
            GiveUp(round.Logs);
            _changed.UnionWith(round.Logs.Select(l => l.Log));
            return [];
        }

        foreach (var flush in round.Logs.SelectMany(l => l.Segments))
        {
            flush.Segment.Release();
        }

        (CoveredSequence, Generation) = (round.CoveredSequence, round.Generation);
        // The checkpoint has the new start offsets before any file is deleted. So the next start recognises a file that a crash brings back.
        return [.. round.Logs.Where(l => l.Log.IsIn(logs)).SelectMany(l => l.Log.Settled.Checkpointed(l, mayDrop).Select(segment => (l.Log, segment)))];
    }

    private CheckpointRound StartRound(long covered, long generation, bool isWhole, bool withIndexes)
    {
        var flushes = new List<LogFlush>(_changed.Count);
        try
        {
            foreach (var log in _changed)
            {
                if (log.IsIn(logs) && !log.IsFrozen)
                {
                    flushes.Add(log.Settled.BeginFlush(withIndexes));
                }
            }
        }
        catch (IOException)
        {
            // Otherwise the next checkpoint would take the segments of these logs for flushed.
            GiveUp(flushes);
            throw;
        }

        _changed.Clear();
        var fences = logs.Values.Where(log => log.LastingFence is not null).ToDictionary(log => log.Id, log => log.LastingFence!);
        return new CheckpointRound(covered, generation, isWhole, flushes, fences);
    }

    // Drops the index samples and inline snapshots that do not fit. The logs keep their inline snapshots in memory, because a start writes a checkpoint before its partitions read their producers.
    private void LimitOptionalParts(Dictionary<TopicIdPartition, LogCheckpoint> lines)
    {
        if (lines.Values.Any(line => line.Samples.Count > 0 || line.Producers is not null))
        {
            var freeBytes = files.FreeBytes(options.DataDir);
            DropPartsBeyond(lines, Math.Min(options.IndexSamples, freeBytes / FreeBytesOfSample), line => line.Samples.Count, line => line with { Samples = [] });
            DropPartsBeyond(lines, InlineSnapshot.MaxBytesOfAll(freeBytes), line => line.Producers?.CheckpointBytes ?? 0, line => line with { Producers = null });
        }
    }

    // Idle logs lose their part first. Otherwise their samples would keep the room from those of busy logs for ever.
    private void DropPartsBeyond(Dictionary<TopicIdPartition, LogCheckpoint> lines, long limit, Func<LogCheckpoint, long> sizeOfPart, Func<LogCheckpoint, LogCheckpoint> withoutPart)
    {
        var excess = lines.Values.Sum(sizeOfPart) - limit;
        if (excess <= 0)
        {
            return;
        }

        foreach (var id in lines.Keys.OrderBy(id => lines[id].RecoveryPoint > Of(id).RecoveryPoint).TakeWhile(_ => excess > 0))
        {
            excess -= sizeOfPart(lines[id]);
            lines[id] = withoutPart(lines[id]);
        }
    }

    // Not by the settler: each deletion may wait for the disk, and producers would wait for a thousand of them.
    private void DeleteSupersededSnapshots(IReadOnlyList<LogFlush> flushes)
    {
        foreach (var flush in flushes.Where(l => l.Log.IsIn(logs)))
        {
            stepped();
            try
            {
                flush.Log.Snapshots.DeleteSuperseded(flush.Log.State.Segments, flush.TrustedSnapshot);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The checkpoint is on disk. The next start finds the files, and tries again.
                events.CannotDelete($"old snapshots in {flush.Log.Folder}", e.Message);
            }
        }
    }

    private static void GiveUp(IReadOnlyList<LogFlush> flushes)
    {
        foreach (var flush in flushes.SelectMany(l => l.Segments))
        {
            flush.GiveUp();
        }
    }

    private void FlushLogFiles(IReadOnlyList<LogFlush> flushes)
    {
        // The journal's rounds wait for each flush of the disk, so a thousand files get one. It is that of the file log-checkpoint, before this file takes the place of the old one.
        var together = flushes.Sum(l => l.Segments.Count) >= options.FlushedTogether;
        if (together)
        {
            foreach (var segment in flushes.SelectMany(l => l.Segments))
            {
                segment.Segment.BeginSync();
            }

            together = TrySyncAll([options.DataDir]);
        }

        foreach (var flush in flushes)
        {
            stepped();
            if (together)
            {
                flush.ConfirmSync(options.DataDir);
            }
            else
            {
                flush.FlushLogFiles();
            }
        }
    }

    // Since Linux 5.8 this also fails when a file of another program could not be written. So the caller flushes each of its files, which tells whether one of them is concerned.
    private bool TrySyncAll(IEnumerable<string> folders)
    {
        try
        {
            foreach (var folder in folders.DistinctBy(files.FileSystemOf))
            {
                files.SyncAll(folder);
            }

            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    // Flushes indexes, producer snapshots, epochs, and the names of new files.
    private void FlushOtherFiles(IReadOnlyList<LogFlush> flushes)
    {
        // A busy log may have written many snapshots since the last checkpoint.
        var singleFlushes = flushes.Where(l => l.HasIndexesOrSnapshots || l.Log.SideFiles.HaveChanged).Sum(l => Math.Max(1, l.UnflushedSnapshots.Length));
        if (singleFlushes >= options.FlushedTogether && TryFlushOtherFilesTogether(flushes))
        {
            return;
        }

        foreach (var flush in flushes)
        {
            stepped();
            flush.WriteIndexes(flush: true);
            flush.Log.Snapshots.Flush();
            if (flush.Log.SideFiles.WriteEpochs(flush: true))
            {
                flush.Log.SideFiles.ReplaceEpochs();
            }

            flush.Log.SideFiles.SyncFolder();
        }
    }

    // Writes the files of all logs and flushes them with one call for each file system. Then renames files, and flushes all names in the same way. False when a flush fails: the files have to be written again.
    private bool TryFlushOtherFilesTogether(IReadOnlyList<LogFlush> flushes)
    {
        var epochs = new Queue<PartitionLog>();
        var folders = new List<PartitionLog>();
        var isDone = false;
        try
        {
            foreach (var flush in flushes)
            {
                stepped();
                flush.WriteIndexes(flush: false);
                if (flush.Log.SideFiles.WriteEpochs(flush: false))
                {
                    epochs.Enqueue(flush.Log);
                }
            }

            if (!TrySyncAll(flushes.Where(l => l.HasIndexesOrSnapshots).Select(l => l.Log).Concat(epochs).Select(log => log.Folder)))
            {
                return false;
            }

            while (epochs.TryPeek(out var log))
            {
                log.SideFiles.ReplaceEpochs();
                epochs.Dequeue();
            }

            foreach (var flush in flushes)
            {
                stepped();
                flush.Log.Snapshots.ConfirmSync(flush.UnflushedSnapshots, options.DataDir);
                if (flush.Log.SideFiles.TakeFolderChange())
                {
                    folders.Add(flush.Log);
                }
            }

            isDone = TrySyncAll(folders.Select(log => log.Folder));
            return isDone;
        }
        finally
        {
            if (!isDone)
            {
                foreach (var log in epochs)
                {
                    log.SideFiles.KeepEpochs();
                }

                folders.ForEach(log => log.SideFiles.KeepFolderChange());
            }
        }
    }
}
