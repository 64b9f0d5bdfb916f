using System.Collections.Concurrent;
using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// Opens the logs of a start, each for itself. A log whose folder is missing or cannot be opened becomes
/// <see cref="PartitionLog.IsAbsent"/>, and the others go on. Used by the thread that opens the store.
/// </summary>
/// <param name="logs">Gets the logs.</param>
/// <param name="topicOf">Returns the topic of a log that the metadata expects on this node; null for any other log.</param>
internal sealed class LogFinder(
    LogStore store,
    ConcurrentDictionary<TopicIdPartition, PartitionLog> logs,
    LogFolders folders,
    StrayLogs strays,
    Func<TopicIdPartition, string?> topicOf
)
{
    private readonly IFiles _files = store.Files;
    private readonly MissingLogs _missing = new(folders, logs.Select(log => log.Value));
    private readonly List<FoundFolder> _found = [];

    // By their paths, the folders that do not say whose they are.
    private Dictionary<string, FoundFolder> _nameless = [];
    private HashSet<string> _named = [];
    private bool _hasAnyLog;

    public required StoreCheckpoint Checkpoint { get; init; }

    /// <summary>The start offsets that were raised after the checkpoint.</summary>
    public required Dictionary<TopicIdPartition, RaisedStart> Starts { get; init; }

    /// <summary>Gets those of the <see cref="Starts"/> that the checkpoint does not cover.</summary>
    public required ConcurrentDictionary<TopicIdPartition, RaisedStart> UncoveredStarts { get; init; }

    public required Func<TopicIdPartition, LogConfig> ConfigOf { get; init; }

    public required bool IsClean { get; init; }

    /// <summary>Memory to read the <see cref="UncoveredBytes"/> with. Null cuts them off.</summary>
    public required ChunkPool? Buffers { get; init; }

    /// <summary>The files <see cref="LogFileNames.GiveUp"/>. They go once a checkpoint has their logs' new starts.</summary>
    public ConcurrentQueue<string> GiveUps { get; } = [];

    /// <summary>A log has a new start, or a fence without which a start after a crash would cut it.</summary>
    public bool NeedsCheckpoint { get; private set; }

    /// <summary>Comes first. Notes the folders that are named like a log's, and counts the strays.</summary>
    /// <returns>The folders of deleted logs.</returns>
    public List<string> ListFolders()
    {
        List<string> deleted = [];
        foreach (var name in _files.List(store.TopicsPath).Where(e => e.IsFolder).Select(e => e.Name))
        {
            var (path, dash) = (Path.Combine(store.TopicsPath, name), name.LastIndexOf('-'));
            if (LogFolderNames.IsDeleted(_files, path))
            {
                deleted.Add(path);
            }
            else if (
                !strays.Found(name)
                && dash > 0
                && int.TryParse(name.AsSpan(dash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var index)
                && !LogFolderNames.IsForeign(_files, path)
            )
            {
                _found.Add(new FoundFolder(path, name[..dash], index));
            }
        }

        return deleted;
    }

    /// <exception cref="IOException">See <see cref="RequireFit"/>.</exception>
    public void OpenAll(ManyAtOnce many)
    {
        many.ForEach(_found, Identify);
        var named = _found.FindAll(folder => folder.TopicId is not null);
        _named = [.. named.Select(folder => folder.Path)];
        _nameless = _found.Where(folder => folder.TopicId is null).ToDictionary(folder => folder.Path);
        var hasDamaged = _nameless.Values.Any(folder => folder.IsDamaged);
        _hasAnyLog = named.Count > 0 || hasDamaged;
        var ofLogs = named.GroupBy(folder => new TopicIdPartition(folder.TopicId!.Value, folder.Partition));
        // Somebody may have copied a folder. Then the last one counts, whichever thread is quicker.
        many.ForEach(
            [.. ofLogs.Select(each => (Id: each.Key, Config: ConfigOf(each.Key), Folders: each.ToList()))],
            log => log.Folders.ForEach(folder => Open(log.Id, folder.Topic, folder.Path, log.Config))
        );
        foreach (var (id, line) in Checkpoint.Logs.Where(line => !logs.ContainsKey(line.Key)))
        {
            if (line.RecoveryPoint > Offset.Zero || (hasDamaged && HasDamagedFolder(id)))
            {
                LogOf(id);
            }
        }

        RequireFit();
    }

    /// <summary>Finds a log that has had records. Null if it was deleted or set aside.</summary>
    public PartitionLog? LogOf(TopicIdPartition id)
    {
        if (logs.TryGetValue(id, out var log) || topicOf(id) is not { } topic || strays.Has(topic, id))
        {
            return log;
        }

        var path = folders.PathOf(topic, id.Partition);
        if (!_hasAnyLog || _named.Contains(path))
        {
            _missing.Add(topic, id);
            return null;
        }

        // An empty folder stays, because it may be the place of a disk that is not mounted yet.
        if (_nameless.Remove(path, out var folder) && folder.IsDamaged)
        {
            Open(id, topic, path, ConfigOf(id), isNameless: true);
        }
        else
        {
            MakeAbsent(id, topic, path, $"Its records are not in {path}. Bring that folder back, or mount its disk");
        }

        return logs[id];
    }

    /// <exception cref="IOException">The folders of all logs are missing, or they and the metadata are from different times.</exception>
    public void RequireFit() => _missing.RequireNone();

    /// <summary>Called after the replay. Frees the names of the folders that no log has claimed, and keeps their records.</summary>
    public void ClearNameless()
    {
        foreach (var folder in _nameless.Values)
        {
            try
            {
                if (folders.HasRecords(folder.Path))
                {
                    store.Events.NamelessSetAside(
                        folder.Path,
                        strays.SetAsideNameless(folder.Path, folder.Topic, folder.Partition)
                    );
                }
                else
                {
                    _files.Delete(Path.Combine(folder.Path, LogFileNames.PartitionMetadata));
                    folders.RemoveUnfinished(folder.Path);
                }
            }
            catch (Exception e) when (e is IOException or InvalidDataException)
            {
                // No log is made in what is left of it, and the next start tries again.
                store.Events.CannotDelete(folder.Path, e.Message);
            }
        }
    }

    private static bool IsDamage(Exception e) =>
        e is InvalidDataException or (IOException and not StorageShortageException);

    private bool HasDamagedFolder(TopicIdPartition id) =>
        topicOf(id) is { } topic && _nameless.GetValueOrDefault(folders.PathOf(topic, id.Partition))?.IsDamaged == true;

    private void Identify(FoundFolder folder)
    {
        try
        {
            folder.TopicId = PartitionMetadataFile.Read(_files, folder.Path);
            folder.IsDamaged =
                folder.TopicId is null
                && (
                    folders.HasRecords(folder.Path) || _files.FileExists(Path.Combine(folder.Path, LogFileNames.GiveUp))
                );
        }
        catch (Exception e) when (IsDamage(e))
        {
            folder.IsDamaged = true;
        }
    }

    // Called for many logs at once.
    private void Open(TopicIdPartition id, string topic, string path, LogConfig config, bool isNameless = false)
    {
        var log = new PartitionLog(store, id, topic, path, config);
        try
        {
            if (isNameless)
            {
                // The log has had a folder, and only one can have this name.
                PartitionMetadataFile.Write(_files, path, id.TopicId);
                store.Events.FileRebuilt(Path.Combine(path, LogFileNames.PartitionMetadata));
            }

            // A folder of another user, or on a disk that has become read-only, would fail the whole store at its first write.
            _files.Open(Path.Combine(path, LogFileNames.PartitionMetadata), FileOpenMode.Existing).Dispose();
            Open(log);
        }
        catch (Exception e) when (IsDamage(e))
        {
            log.Settled.CloseFiles();
            MakeAbsent(id, topic, path, $"{path} cannot be opened ({e.Message.TrimEnd('.')}). Mend that");
        }
    }

    private void Open(PartitionLog log)
    {
        var known = Checkpoint.Logs.TryGetValue(log.Id, out var line);
        if (known)
        {
            strays.ForgetCheckpointIn(log.Folder);
        }

        var fenceOfStore = Checkpoint.Fences.GetValueOrDefault(log.Id);
        var (saved, fence) = known ? (line, fenceOfStore) : strays.CheckpointIn(log.Folder, log.Id);
        var isNew = !known && saved.SegmentBytes == 0 && saved.RecoveryPoint == Offset.Zero;
        // A clean stop names every log in its checkpoint. So this folder came later, and the journal does not have what a recovery would cut off.
        if (
            isNew
            && (fenceOfStore is not null || (IsClean && topicOf(log.Id) is not null && folders.HasRecords(log.Folder)))
        )
        {
            NeedsCheckpoint = true;
            log.LastingFence = fenceOfStore
                ?? $"{log.Folder} has records, and {StoreCheckpoint.FileName} does not know it. No record was deleted. "
                    + "Restore the whole data folder from one backup, or delete the topic.";
            LogRecovery.OpenAbsent(log, saved, log.LastingFence);
            Add(log);
            return;
        }

        var start = Starts.GetValueOrDefault(log.Id);
        var raised = start.Over(saved);
        if (raised != saved)
        {
            UncoveredStarts[log.Id] = start;
        }

        var rest = fence is null ? RestOrNull(log, raised) : null;
        LogRecovery.Open(log, rest ?? raised, fence, IsClean && known && rest is null, Buffers);
        Add(log);
    }

    /// <summary>The line of an empty log with the same end, if an operator has given the records up and none of them is there.</summary>
    private LogCheckpoint? RestOrNull(PartitionLog log, LogCheckpoint line)
    {
        var (marker, end) = (Path.Combine(log.Folder, LogFileNames.GiveUp), line.RecoveryPoint);
        if (!_files.FileExists(marker))
        {
            return null;
        }

        GiveUps.Enqueue(marker);
        if (
            _files
                .List(log.Folder)
                .Any(file => LogFileNames.TryParse(file.Name, LogFileNames.Log, out var first) && first < end)
        )
        {
            return null;
        }

        NeedsCheckpoint = true;
        store.Events.LogGivenUp(log.Topic, log.Id.Partition, end.Value, marker);
        return LogCheckpoint.Empty with
        {
            StartOffset = Offset.Max(line.StartOffset, end),
            HighWatermark = end,
            RecoveryPoint = end,
            SegmentBase = end,
            NoProducersBelow = end,
        };
    }

    /// <param name="advice">The cause, and what to do before a restart.</param>
    private void MakeAbsent(TopicIdPartition id, string topic, string path, string advice)
    {
        var (line, start) = (Checkpoint.Logs.GetValueOrDefault(id, LogCheckpoint.Empty), Starts.GetValueOrDefault(id));
        var log = new PartitionLog(store, id, topic, path, ConfigOf(id))
        {
            LastingFence = Checkpoint.Fences.GetValueOrDefault(id),
        };
        if (start.Over(line) != line)
        {
            UncoveredStarts[id] = start;
        }

        var reason = log.LastingFence
            ?? $"{advice}, and restart. No record was deleted. To give up the records before offset {line.RecoveryPoint}, "
                + $"also those in a bucket, start with a new folder that has only an empty file {LogFileNames.GiveUp}.";
        LogRecovery.OpenAbsent(log, start.Over(line), reason);
        Add(log);
    }

    private void Add(PartitionLog log)
    {
        if (logs.TryGetValue(log.Id, out var replaced))
        {
            replaced.Settled.CloseFiles();
        }

        logs[log.Id] = log;
    }

    private sealed record FoundFolder(string Path, string Topic, int Partition)
    {
        /// <summary>Null for a folder that is damaged, or was never finished.</summary>
        public Guid? TopicId { get; set; }

        /// <summary>It was finished, or may have been, and does not say whose it is.</summary>
        public bool IsDamaged { get; set; }
    }
}
