using FlyMQ.Files;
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
    /// <summary>The marks of so many files of the default size take 8 MiB.</summary>
    private const int FilesAtOnce = 4096;

    private const int ListAttempts = 5;

    private readonly FileShrinker _shrinker = new(store.Files, store.Events, store.Time, isUrgent, Thread.Sleep);

    // The pages that each file had left after the last pass. Their number only falls.
    private readonly Dictionary<long, int> _livePages = [];
    private long _sweeps;

    // The first error that the pass has gone on after. One bad file must not keep the room of all others.
    private Exception? _error;

    /// <summary>Rises before bytes are freed. The reader of a deleted segment is safe as long as it stays.</summary>
    public long Sweeps => Interlocked.Read(ref _sweeps);

    /// <param name="from">The first generation to look at.</param>
    /// <param name="below">The generation that the checkpoint on disk names. All batches before it are settled.</param>
    /// <returns>False if something is left for a later pass.</returns>
    /// <exception cref="IOException">The same.</exception>
    public bool Collect(long from, long below)
    {
        var generations = store.Kept.List().FindAll(generation => generation >= from && generation < below);
        if (generations.Count == 0)
        {
            return true;
        }

        var renames = strays.RenamesEnded;
        var folders = LogFolderNames.In(store.Files, store.TopicsPath).ToList();
        var places = folders.SelectMany(PlacesIn).ToList();
        var isDone = true;
        _error = null;
        foreach (var files in generations.Chunk(FilesAtOnce))
        {
            var live = new LivePages(files);
            var unseen = NotedIn(folders);
            foreach (var path in places.TakeWhile(_ => !isStopping()))
            {
                Mark(live, path, unseen);
            }

            // Somebody may bring the places back. If the store has deleted or cut them, another pass follows.
            foreach (var lost in unseen.Values)
            {
                live.Doubt(lost.FirstGeneration, lost.LastGeneration);
            }

            // A folder may have been missed under both of its names.
            if (isStopping() || strays.RenamesBegun != renames)
            {
                return false;
            }

            RequireFolders();
            Interlocked.Increment(ref _sweeps);
            for (var file = 0; file < files.Length; file++)
            {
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

    // A folder that somebody has moved away, or whose disk is not mounted, may come back with its places.
    private void RequireFolders()
    {
        foreach (var log in store.Logs.Cast<PartitionLog>())
        {
            if (
                !store.Files.FileExists(Path.Combine(log.Folder, LogFileNames.PartitionMetadata))
                && !log.State.IsDeleted
            )
            {
                throw new IOException($"{log.Folder} is missing.");
            }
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
        }
    }

    private void Mark(LivePages live, string path, NotedPlaces unseen)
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

    private bool TryFree(long generation, LivePages live, int index)
    {
        if (live.CountOf(index) is not { } pages || (pages > 0 && _livePages.GetValueOrDefault(generation) == pages))
        {
            return true;
        }

        var path = store.Kept.PathOf(generation);
        if (pages == 0)
        {
            _livePages.Remove(generation);
            _shrinker.Delete(path, long.MaxValue, () => store.Files.Delete(path));
            return true;
        }

        // Elsewhere a file goes with its last batch.
        return !store.CanKeep || TryPunch(generation, live, index, pages);
    }

    private bool TryPunch(long generation, LivePages live, int index, int pages)
    {
        var began = store.Time.GetTimestamp();
        using (var file = store.Files.Open(store.Kept.PathOf(generation), FileOpenMode.Existing))
        {
            if (!file.TryFreeRanges(live.DeadRanges(index, file.Length)))
            {
                return false;
            }
        }

        _livePages[generation] = pages;
        // The journal's flushes wait for the disk meanwhile, so they get half of the time.
        if (!isUrgent() && store.Time.GetElapsedTime(began) is { TotalMilliseconds: >= 1 and < 1000 } took)
        {
            Thread.Sleep(took);
        }

        return true;
    }
}
