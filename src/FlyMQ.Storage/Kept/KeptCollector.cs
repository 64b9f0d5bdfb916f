using FlyMQ.Base.Files;
using FlyMQ.Storage.Logs;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Kept;

/// <summary>
/// Frees the room of kept batches that no segment has any more. A pass reads the <c>.places</c> files of all folders,
/// deletes the kept files that none refers to, and punches holes into the others. It copies nothing and remembers
/// nothing on disk, so it needs no room, and a crash at any step loses only time. One pass at a time.
/// </summary>
/// <param name="store">The store.</param>
/// <param name="strays">Their folders count too, and change their names.</param>
/// <param name="isUrgent">True while nobody should wait for the room, or for the end of the pass.</param>
/// <param name="isStopping">True when the pass should end.</param>
internal sealed class KeptCollector(LogStore store, StrayLogs strays, Func<bool> isUrgent, Func<bool> isStopping)
{
    /// <summary>The marks of so many files of the default size take 16 MiB at most.</summary>
    private const int FilesAtOnce = 1024;

    private const int ListAttempts = 5;

    private readonly FileShrinker _shrinker = new(store.Files, store.Events, store.Time, isUrgent, Thread.Sleep);

    // The bytes that each file had left after the last pass. Their number only falls.
    private readonly Dictionary<long, long> _liveBytes = [];
    private volatile SparseFiles _sparse = SparseFiles.None;
    private long _sweeps;

    // The first error that the pass has gone on after. One bad file must not keep the room of all others.
    private Exception? _error;

    /// <summary>Rises before bytes are freed. The reader of a deleted segment is safe as long as it stays.</summary>
    public long Sweeps => Interlocked.Read(ref _sweeps);

    /// <summary>As the last pass over all files has found them.</summary>
    public SparseFiles Sparse => _sparse;

    /// <param name="from">The first generation to look at.</param>
    /// <param name="below">The generation that the checkpoint on disk names. All batches before it are settled.</param>
    /// <returns>False if something is left for a later pass.</returns>
    /// <exception cref="IOException">The same.</exception>
    public bool Collect(long from, long below)
    {
        var all = store.Kept.List();
        if (from == 0)
        {
            LostFiles.Find(store, all);
        }

        var generations = all.FindAll(generation => generation >= from && generation < below);
        var isPinned = IsPinned();
        if (generations.Count == 0 || isPinned)
        {
            return generations.Count == 0;
        }

        List<(long Generation, long LiveBytes)> used = [];
        var renames = strays.RenamesEnded;
        var folders = LogFolderNames.In(store.Files, store.TopicsPath).ToList();
        var places = folders.SelectMany(PlacesIn).ToList();
        var isDone = true;
        _error = null;
        foreach (var files in generations.Chunk(FilesAtOnce))
        {
            var live = new LiveBatches(files);
            var unseen = NotedIn(folders);
            foreach (var path in places.TakeWhile(_ => !isStopping()))
            {
                var missing = live.Missing;
                Mark(live, path, unseen);
                if (live.Missing > missing)
                {
                    LostFiles.FindIn(store, Path.GetDirectoryName(path)!);
                }
            }

            // Somebody may bring the places back. If the store has deleted or cut them, another pass follows.
            foreach (var lost in unseen.Values)
            {
                live.Doubt(lost.FirstGeneration, lost.LastGeneration);
            }

            // A folder may have been missed under both of its names. A backup that begins later finds only places that are marked.
            if (isStopping() || strays.RenamesBegun != renames || IsPinned())
            {
                return false;
            }

            RequireFolders();
            Interlocked.Increment(ref _sweeps);
            for (var file = 0; file < files.Length; file++)
            {
                if ((live.BytesOf(file) ?? store.JournalFileBytes) is > 0 and var bytes)
                {
                    used.Add((files[file], bytes));
                }

                try
                {
                    isDone &= !isStopping() && TryFree(files[file], live, file);
                }
                catch (Exception e) when (IsOfDisk(e))
                {
                    _error ??= e;
                }
            }
        }

        _sparse = from == 0 ? SparseFiles.Among(used, store.JournalFileBytes) : _sparse;
        return _error is null ? isDone : throw new IOException(_error.Message, _error);
    }

    private static bool IsOfDisk(Exception e) => e is IOException or UnauthorizedAccessException;

    private NotedPlaces NotedIn(List<string> folders)
    {
        NotedPlaces noted = [];
        foreach (var log in store.Logs.Cast<PartitionLog>())
        {
            noted.Add(log);
        }

        foreach (var folder in folders.Where(f => f.EndsWith(LogFileNames.StraySuffix, StringComparison.Ordinal)))
        {
            try
            {
                foreach (var line in StoreCheckpoint.Read(store.Files, folder).Logs.Values)
                {
                    noted.Add(folder, line);
                }
            }
            catch (Exception e) when (IsOfDisk(e) || e is InvalidDataException)
            {
                // Its places still count.
                _error ??= e;
            }
        }

        return noted;
    }

    // A backup holds this one file, and not each kept one, if it finds it. So it must exist only where its handle shows.
    private bool IsPinned()
    {
        var exists = store.Files.FileExists(store.Kept.PinPath);
        if (!store.CanKeep || !store.Files.FolderExists(store.Kept.Folder))
        {
            store.Files.Delete(store.Kept.PinPath);
            return false;
        }

        try
        {
            using var pin = store.Files.Open(
                store.Kept.PinPath,
                exists ? FileOpenMode.Read : FileOpenMode.OpenOrCreate
            );
            return pin.HasOtherHandles();
        }
        catch (StorageFullException) when (!exists)
        {
            // This pass may make the room.
            return false;
        }
    }

    // What a log has noted protects its batches while its folder is away. Strays on a disk that is not mounted have nobody.
    private void RequireFolders()
    {
        var logs = store.Logs.Cast<PartitionLog>().Where(log => !log.State.IsDeleted && !log.IsAbsent).ToList();
        if (logs.Count > 0 && logs.TrueForAll(log => !LostFiles.HasFolder(log)))
        {
            throw new IOException($"{logs[0].Folder} is missing.");
        }
    }

    private List<string> PlacesIn(string folder)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return
                [
                    .. from entry in store.Files.List(folder)
                    where LogFileNames.TryParse(entry.Name, LogFileNames.Places, out _)
                    select Path.Combine(folder, entry.Name),
                ];
            }
            catch (DirectoryNotFoundException)
            {
                // The log was deleted.
                return [];
            }
            catch (FileNotFoundException) when (attempt < ListAttempts)
            {
                // One of its files was deleted during the listing.
            }
            catch (IOException)
                when (store.Logs.Any(log => log is PartitionLog { IsAbsent: true } absent && absent.Folder == folder))
            {
                // Its line in the checkpoint protects its batches.
                return [];
            }
        }
    }

    private void Mark(LiveBatches live, string path, NotedPlaces unseen)
    {
        try
        {
            using var places = store.Files.Open(path, FileOpenMode.Read);
            live.Mark(places);
            if (unseen.TryGetValue(path, out var kept) && PlaceEntry.Read(places, kept.Count - 1) is not null)
            {
                unseen.Remove(path);
            }
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // The segment was deleted after the listing.
        }
        catch (Exception e) when (IsOfDisk(e) && unseen.ContainsKey(path))
        {
            // It counts as lost.
            _error ??= e;
        }
    }

    private bool TryFree(long generation, LiveBatches live, int index)
    {
        if (live.BytesOf(index) is not { } bytes || (bytes > 0 && _liveBytes.GetValueOrDefault(generation) == bytes))
        {
            return true;
        }

        var path = store.Kept.PathOf(generation);
        if (bytes == 0)
        {
            _liveBytes.Remove(generation);
            store.Journal?.CopiedPages.TryRemove(generation, out _);
            _shrinker.Delete(path, long.MaxValue, () => store.Files.Delete(path));
            return true;
        }

        // Elsewhere a file goes with its last batch.
        return !store.CanKeep || TryPunch(generation, live, index, bytes);
    }

    private bool TryPunch(long generation, LiveBatches live, int index, long bytes)
    {
        var began = store.Time.GetTimestamp();
        // There is no journal yet while the old one is replayed.
        var copiedPages = store.Journal?.CopiedPages.GetValueOrDefault(generation);
        using (var file = store.Files.Open(store.Kept.PathOf(generation), FileOpenMode.Existing))
        {
            var gaps = live.Gaps(index, file.Length).ToList();
            if (!KeptGaps.TryClear(file, gaps, copiedPages, hasChanged: _liveBytes.ContainsKey(generation)))
            {
                return false;
            }
        }

        store.Journal?.CopiedPages.TryRemove(generation, out _);
        _liveBytes[generation] = bytes;
        // The journal's flushes wait for the disk meanwhile, so they get half of the time.
        if (!isUrgent() && store.Time.GetElapsedTime(began) is { TotalMilliseconds: >= 1 and < 1000 } took)
        {
            Thread.Sleep(took);
        }

        return true;
    }
}
