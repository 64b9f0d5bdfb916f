using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Base.Platforms;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;
using FlyMQ.Storage.Settling;

namespace FlyMQ.Storage.Recovery;

/// <summary>Opens a data folder: finds its logs, compares them with the checkpoint, and replays the journal over them. Used once, before the store's threads run.</summary>
internal sealed class StoreRecovery
{
    /// <summary>An operator makes this file in the data folder to start without the journal's records from a damage on. It counts for one start.</summary>
    private const string GiveUpJournal = "give-up-journal";

    private const double MaxUnsettledOfTails = 1.5;

    /// <summary>A log with more headers after its producers' snapshot has small batches. The system reads those ahead by itself.</summary>
    private const int MaxHeadersAhead = 1024;

    /// <summary>The bytes that an internal log may add to full tails: its limit, and a last batch of a MiB.</summary>
    private const long MaxUnsettledOfInternalLog = LogConfig.UnsettledBytesWhenFull + (1 << 20);

    private static readonly TimeSpan ReplayLineInterval = TimeSpan.FromSeconds(2);

    private readonly LogStore _store;
    private readonly LogStoreOptions _options;
    private readonly ConcurrentDictionary<TopicIdPartition, PartitionLog> _logs;
    private readonly StrayLogs _strays;
    private readonly LogFolders _folders;
    private readonly FileRemovals _removals;
    private readonly ChunkPool _chunks;
    private readonly SettleQueue _queue;
    private readonly Checkpoints _checkpoints;
    private readonly Checkpointer _checkpointer;
    private readonly StartsFile _startsFile;
    private readonly IFiles _files;
    private readonly string _topicsPath;
    private readonly string _journalPath;
    private readonly string _marker;
    private readonly Func<TopicIdPartition, string?> _topicOf;
    private readonly string _giveUp;
    private readonly ConcurrentDictionary<TopicIdPartition, RaisedStart> _uncoveredStarts = [];
    private LogFinder _finder = null!;
    private bool _clean;
    private bool _needsCheckpoint;
    private bool _isFirst;
    private bool _comparesUncovered;
    private bool _replaysKept;
    private bool _holdsTooMuch;
    private bool _hasCollected;
    private long _replayed;

    /// <param name="store">The store.</param>
    /// <param name="options">The data folder and the limits.</param>
    /// <param name="logs">Gets the logs that are found.</param>
    /// <param name="strays">Gets those that the metadata does not know.</param>
    /// <param name="folders">Removes those that were never finished.</param>
    /// <param name="removals">Removes those of deleted logs.</param>
    /// <param name="chunks">The pool of the tails' memory.</param>
    /// <param name="queue">Settles what the journal has.</param>
    /// <param name="checkpoints">The store's checkpoints.</param>
    /// <param name="checkpointer">Gets the checkpoint that is found.</param>
    /// <param name="startsFile">Has the start offsets that were raised after that checkpoint.</param>
    /// <param name="topicOf">Returns the topic of a log that the metadata expects on this node; null for any other log.</param>
    public StoreRecovery(
        LogStore store, LogStoreOptions options, ConcurrentDictionary<TopicIdPartition, PartitionLog> logs, StrayLogs strays, LogFolders folders, FileRemovals removals, ChunkPool chunks,
        SettleQueue queue, Checkpoints checkpoints, Checkpointer checkpointer, StartsFile startsFile, Func<TopicIdPartition, string?> topicOf)
    {
        (_store, _options, _logs, _strays, _folders, _removals) = (store, options, logs, strays, folders, removals);
        (_chunks, _queue, _checkpoints, _checkpointer, _startsFile) = (chunks, queue, checkpoints, checkpointer, startsFile);
        _topicOf = topicOf;
        _giveUp = Path.Combine(options.DataDir, GiveUpJournal);
        _files = store.Files;
        _topicsPath = store.TopicsPath;
        _journalPath = store.JournalPath;
        _marker = Path.Combine(options.DataDir, StoreCheckpoint.CleanShutdown);
    }

    /// <summary>The folders of deleted logs that are still there. There may be tens of thousands, and clients need not wait for their removal.</summary>
    public List<string> Deleted { get; } = [];

    /// <summary>The entries of the <see cref="StartsFile"/> that no checkpoint covers, once <see cref="End"/> has run.</summary>
    public IReadOnlyDictionary<TopicIdPartition, RaisedStart> UncoveredStarts => _uncoveredStarts;

    /// <summary>Opens the logs and replays the journal over them.</summary>
    /// <param name="configOf">Returns the configuration of a log.</param>
    /// <param name="comparesUncovered">True if the replay compares the <see cref="UncoveredBytes"/> of segments. Otherwise they are cut off and written again.</param>
    /// <param name="progress">Told how far the replay is.</param>
    /// <param name="cancellation">Gives the recovery up.</param>
    /// <returns>The journal, to which nothing may be appended before <see cref="End"/>.</returns>
    /// <exception cref="OperationCanceledException">The files are as a crash would leave them.</exception>
    /// <exception cref="UnconfirmedBytesException">The files are as a crash would leave them.</exception>
    public Journal.Journal OpenLogs(Func<TopicIdPartition, LogConfig> configOf, bool comparesUncovered, RecoveryProgress? progress, CancellationToken cancellation)
    {
        _comparesUncovered = comparesUncovered;
        _files.CreateFolder(_topicsPath);
        _files.CreateFolder(_journalPath);
        // The process that ended may have failed to sync these folders. Without a sync now, files that this start sees could disappear later.
        foreach (var folder in (ReadOnlySpan<string>)[_options.DataDir, _topicsPath, _journalPath])
        {
            _files.SyncFolder(folder);
        }

        _clean = _files.FileExists(_marker);
        var checkpoint = StoreCheckpoint.Read(_files, _options.DataDir);
        _isFirst = checkpoint == StoreCheckpoint.None;
        if (_isFirst)
        {
            RequireNoRecords();
            SyncNameOfDataFolder();
        }

        var reader = new JournalReader(_files, _journalPath, _clean);
        ReadJournal(() => reader.RequireContinuation(checkpoint));
        var starts = _startsFile.Recover(isCovered: _clean);
        var many = new ManyAtOnce(_store.OnOwnThreadAsync, _options.OpenLogFiles, cancellation);
        try
        {
            FlushKept(reader.KeptFrom(checkpoint.Generation));
            FindLogs(checkpoint, starts, configOf, many);
            // Later checkpoints repeat the line of a damaged log, so it has to have the raised start.
            _checkpointer.Restore(checkpoint with { Logs = checkpoint.Logs.ToDictionary(l => l.Key, l => starts.GetValueOrDefault(l.Key).Over(l.Value)) });
            foreach (var log in _clean ? [] : _logs.Values)
            {
                _checkpointer.Add(log);
            }

            ReadAhead(many, ReadHeadersForIndexes);
            Replay(reader, checkpoint, progress, cancellation);
        }
        catch (StorageFullException e)
        {
            // Cutting off the uncovered bytes may make the room.
            RequireConfirmed();
            // The error of a cut or a salvage names only its file.
            throw NoRoom(e);
        }

        // After the replay, because confirmed batches are not in the page cache.
        ReadAhead(many, ReadHeadersForProducers);
        return new Journal.Journal(_files, _journalPath, _options, _chunks, _store.Events, _store.Time, reader.NextGeneration(_clean, _options.NewSecret()), reader.LastSequence);
    }

    /// <summary>Writes a checkpoint of everything that was replayed. If there is no room for that, the journal is held until the settler has written one.</summary>
    /// <param name="began">The timestamp at which the first attempt began.</param>
    /// <exception cref="IOException">The store has failed, or the data folder is new and has no room for its first checkpoint.</exception>
    public void End(long began)
    {
        if (_clean)
        {
            if (_finder.NeedsCheckpoint && !_checkpoints.TryWrite())
            {
                throw NotSettled();
            }

            // The markers are true for one start only.
            DeleteGiveUps();
            _files.Delete(_marker);
            _files.SyncFolder(_options.DataDir);
            return;
        }

        if (!_checkpoints.TryWrite())
        {
            if (_isFirst || _needsCheckpoint || _finder.NeedsCheckpoint || _store.Failure is not null)
            {
                throw NotSettled();
            }

            DeleteGiveUps();
            _store.Journal.Hold();
            _store.Events.RecoveryLacksRoom(_options.DataDir, SpaceWatch.Describe(_files, _options.DataDir));
            return;
        }

        DeleteGiveUps();
        _store.Waiting.Find();
        _store.Waiting.Delete(_store.Waiting.Logs.Where(id => _logs.GetValueOrDefault(id) is not { IsFrozen: true }));
        _uncoveredStarts.Clear();
        if (_logs.Count > 0)
        {
            _store.Events.Recovered(_logs.Count, _replayed, (long)_store.Time.GetElapsedTime(began).TotalMilliseconds);
        }
    }

    // Segments are about to refer to them, and the last process may have ended before its flush.
    private void FlushKept(List<string> paths)
    {
        _replaysKept = paths.Count > 0;
        foreach (var path in paths)
        {
            using var file = _files.Open(path, FileOpenMode.Existing);
            file.Flush();
        }
    }

    private void FindLogs(StoreCheckpoint checkpoint, Dictionary<TopicIdPartition, RaisedStart> starts, Func<TopicIdPartition, LogConfig> configOf, ManyAtOnce many)
    {
        _finder = new LogFinder(_store, _logs, _folders, _strays, _topicOf)
        {
            Checkpoint = checkpoint, Starts = starts, UncoveredStarts = _uncoveredStarts, ConfigOf = configOf, IsClean = _clean,
            // Kept batches leave holes, so there is little to compare and little to write again.
            Buffers = _comparesUncovered && !_replaysKept ? _chunks : null,
        };
        Deleted.AddRange(_finder.ListFolders());
        if (Deleted.Count > 0 && (!_options.Threads || _files.FreeBytes(_options.DataDir) - _options.MinFreeBytes < _options.JournalBytes))
        {
            // The replay may need their room.
            Deleted.ForEach(_removals.Remove);
            Deleted.Clear();
        }

        _finder.OpenAll(many);
        if (_strays.Count > 0)
        {
            _store.Events.LogsAreAside(_strays.Count, _topicsPath);
        }
    }

    // Nobody knows whose records a damaged journal had, so only an operator can give them up.
    private void ReadJournal(Action read)
    {
        try
        {
            read();
        }
        catch (JournalDamagedException e) when (_files.FileExists(_giveUp))
        {
            _store.Events.JournalGivenUp(_giveUp, e.Message);
            _needsCheckpoint = true;
        }
        catch (JournalDamagedException e) when (!e.IsUnread)
        {
            throw e.With(
                "Any partition may have had acknowledged records there. Bring back what is missing, or restore a backup. "
                + $"To start without these and all later records, whose offsets are then used again, keep a copy of the data folder and run: touch '{_giveUp}'");
        }
    }

    private void DeleteGiveUps()
    {
        foreach (var marker in _finder.GiveUps.Append(_giveUp).Where(_files.FileExists))
        {
            _files.Delete(marker);
            _files.SyncFolder(Path.GetDirectoryName(marker)!);
        }
    }

    // The replay and the partitions would read batch headers for one log after the other. Here they are read for many logs at once, as readers may.
    private void ReadAhead(ManyAtOnce many, Action<PartitionLog> read)
    {
        if (_clean || !_options.Threads)
        {
            return;
        }

        many.ForEach([.. _logs.Values.Where(log => log.FenceReason is null)], log =>
        {
            try
            {
                read(log);
            }
            catch (IOException)
            {
                // Whoever needs the headers meets the same error, and knows what it means for the log.
            }
        });
    }

    private static void ReadHeadersForIndexes(PartitionLog log) => _ = log.State.Segments is [.., { Size: > 0 } last] ? last.FindMaxTimestampMs() : 0;

    // The partition restores its producers from these, and then finds them in the page cache.
    private static void ReadHeadersForProducers(PartitionLog log) =>
        _ = CheckedHeaders.From(log.State, Offset.Max(log.StartOffset, log.Snapshots.KnownBelow)).Take(MaxHeadersAhead).Count();

    // No checkpoint may cover bytes that were not compared to the end of their file.
    private void RequireConfirmed()
    {
        if (_logs.Values.SelectMany(log => log.State.Segments).FirstOrDefault(segment => segment.IsUnconfirmed) is { } segment)
        {
            throw new UnconfirmedBytesException(segment.LogPath);
        }
    }

    // A process that ended in its first start may have made the data folder without a sync. A power loss would take all of it.
    private void SyncNameOfDataFolder()
    {
        try
        {
            if (Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(Path.GetFullPath(_options.DataDir))) is { } parent)
            {
                _files.SyncFolder(parent);
            }
        }
        catch (IOException e) when (SystemErrors.IsRefusedSync(e))
        {
            // Somebody else has made the folder: in one that this user may not read, or on a file system that nobody writes to.
        }
    }

    // The first start writes a checkpoint before there is a log. Without it every log would be cut back to nothing.
    private void RequireNoRecords()
    {
        foreach (var folder in LogFolderNames.In(_files, _topicsPath).Where(_folders.HasRecords))
        {
            throw new IOException(
                $"{Path.Combine(_options.DataDir, StoreCheckpoint.FileName)} is missing, and {folder} has records. Nothing was changed; bring the file back from where the folder came from.");
        }
    }

    private void Replay(JournalReader reader, StoreCheckpoint checkpoint, RecoveryProgress? progress, CancellationToken cancellation)
    {
        // Only the first attempt compares. The second one has logged a line of its own.
        if (!_clean && _comparesUncovered && (_logs.Count > 0 || !_isFirst))
        {
            _store.Events.Recovering(_logs.Count);
        }

        _store.Waiting.Find();
        using var salvage = new JournalSalvage(_files, _store.Waiting);
        using var replay = new JournalReplay(_chunks, _finder.LogOf, _queue.Add, Settle, RequireConfirmed, record => Cover(record, salvage), salvage);
        foreach (var log in _store.Waiting.Logs.Select(_finder.LogOf).OfType<PartitionLog>())
        {
            // A second replay of them could undo a later truncation, so their file has to go before the first write.
            _needsCheckpoint |= !log.IsFrozen;
            _store.Waiting.Replay(log, log.IsAbsent ? log.NoteWaiting : replay.Apply);
        }

        var said = _store.Time.GetTimestamp();
        ReadJournal(() => reader.Replay(checkpoint.Generation, checkpoint.CoveredSequence, replay.Apply, (done, total) =>
        {
            progress?.Report(done, total);
            progress?.Replayed(replay.Bytes, replay.Records);
            cancellation.ThrowIfCancellationRequested();
            if (total > 0 && (done == total || _store.Time.GetElapsedTime(said) >= ReplayLineInterval))
            {
                said = _store.Time.GetTimestamp();
                _store.Events.Replayed(done >> 20, total >> 20);
            }
        }));
        _finder.RequireFit();
        _finder.ClearNameless();
        SettleOrFail();
        RequireConfirmed();
        // Not earlier: a recovery that begins again would need room for a second copy.
        salvage.Finish();
        foreach (var log in _logs.Values.Where(l => l.EndOffset < l.StartOffset && !l.IsFrozen))
        {
            if (log.State.TailBytes > 0)
            {
                throw NotSettled();
            }

            // Records that had been deleted, and that storage.sync did not ask to be kept.
            log.Settled.SkipToStart();
        }

        _replayed = replay.Records;
    }

    private void SettleOrFail()
    {
        _queue.SettleOnce();
        if (_queue.LacksRoom && !_hasCollected)
        {
            // The kept batches of deleted records may fill the disk, and nobody can delete those by hand.
            _hasCollected = true;
            _store.CollectOnce();
            _queue.SettleOnce();
        }

        if (_store.Failure is not null)
        {
            throw NotSettled();
        }
    }

    // Batches that find no room on the disk stay in memory. The last process held no more than this allows, but another program may take the room of what a start cuts off or deletes.
    private void Settle()
    {
        SettleOrFail();
        _holdsTooMuch = _queue.IsStalled && _chunks.BytesOut - UnsettledOfInternalLogs() > MaxUnsettledOfTails * _options.TailMemoryBytes;
        if (_holdsTooMuch)
        {
            throw NotSettled();
        }
    }

    private long UnsettledOfInternalLogs() => _logs.Where(log => log.Value.Config.MayUseReserve).Sum(log => Math.Min(log.Value.State.TailBytes, MaxUnsettledOfInternalLog));

    private IOException NotSettled() => _store.Failure is { } failure ? new IOException(failure) : NoRoom(cause: null);

    private StorageFullException NoRoom(Exception? cause) =>
        new($"There is no room in {_options.DataDir} to recover: {SpaceWatch.Describe(_files, _options.DataDir)}. Nothing is lost; make room and start again."
            + (_holdsTooMuch ? $" Or raise storage.tail_memory_bytes (now {_options.TailMemoryBytes}), so that memory holds what finds no room." : ""), cause);

    // A truncation cuts files only after a checkpoint. The next start does not replay what that covers, so the salvage has to be on disk before.
    private void Cover(in JournalRecord record, JournalSalvage salvage)
    {
        if (_queue.IsStalled || _store.Failure is not null)
        {
            throw NotSettled();
        }

        _finder.RequireFit();
        salvage.Finish();
        if (!_checkpoints.Write(record.Sequence, record.Generation))
        {
            throw NotSettled();
        }
    }
}
