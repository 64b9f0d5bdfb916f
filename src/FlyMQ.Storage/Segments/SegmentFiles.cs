using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Logs;

namespace FlyMQ.Storage.Segments;

/// <summary>The folder of one log's segments. Its name changes once, when the log is deleted.</summary>
public sealed class SegmentFiles(IFiles files, string folder, OpenLogFiles logFiles, LogStoreMetrics metrics)
{
    // Held while a segment's file is deleted: the folder's name may belong to another log at once after it is renamed, and that log may have files of the same names.
    private readonly Lock _naming = new();
    private volatile bool _hasChanged;
    private long _sweepsWhenLeft = long.MaxValue;

    public IFiles Files => files;

    /// <summary>The open log files of all logs of the store.</summary>
    public OpenLogFiles LogFiles => logFiles;

    /// <summary>The memory that the indexes of all logs of the store may take.</summary>
    public required IndexMemory Indexes { get; init; }

    /// <summary>Removes the files of segments that retention has given up.</summary>
    public required FileRemovals Removals { get; init; }

    /// <summary>The files that kept batches lie in.</summary>
    public KeptFolder? Kept { get; init; }

    /// <summary>Frees the kept batches of segments that are gone.</summary>
    public CollectorTurns? Collector { get; init; }

    public bool HasLeft => Volatile.Read(ref _sweepsWhenLeft) != long.MaxValue;

    /// <summary>True if the log has left the store, and the collector may have freed its kept batches since.</summary>
    public bool IsSweptSinceLeaving => Collector?.Sweeps > Volatile.Read(ref _sweepsWhenLeft);

    public LogStoreMetrics Metrics => metrics;

    public string Folder { get; private set; } = folder;

    /// <summary>
    /// True when files were created or deleted since the folder was last synced. Set after the change and cleared before the folder is synced, so that a change on another thread is never
    /// taken for synced.
    /// </summary>
    public bool HasChanged
    {
        get => _hasChanged;
        set => _hasChanged = value;
    }

    /// <summary>Told when indexes had to be built from the log.</summary>
    public Action<string>? IndexRebuilt { get; init; }

    /// <summary>Told when another file had to be written anew.</summary>
    public Action<string>? FileRebuilt { get; init; }

    /// <summary>Asked before a closed segment gets its index files. Any thread.</summary>
    public Func<bool> HasRoomForIndexes { get; init; } = () => true;

    public string PathOf(Offset baseOffset, string kind) => Path.Combine(Folder, LogFileNames.Of(baseOffset, kind));

    /// <summary>Called before the folder of a deleted log is renamed. Readers may still have segments that the log has dropped.</summary>
    public void NoteLeaving() => Volatile.Write(ref _sweepsWhenLeft, Collector?.Sweeps ?? 0);

    /// <summary>Opens a file, or creates it.</summary>
    public IFile OpenOrCreate(string path)
    {
        var isNew = !files.FileExists(path);
        var file = files.Open(path, FileOpenMode.OpenOrCreate);
        if (isNew)
        {
            HasChanged = true;
        }

        return file;
    }

    public void Delete(string path)
    {
        files.Delete(path);
        HasChanged = true;
    }

    /// <summary>Deletes a segment's file. Any thread.</summary>
    public void Delete(Offset baseOffset, string kind)
    {
        lock (_naming)
        {
            Delete(PathOf(baseOffset, kind));
        }
    }

    /// <summary>Deletes the places of a segment's kept batches, if it has any. Their room is freed some time later. Any thread.</summary>
    /// <param name="afterLog">Its log file was just deleted, and must not come back with nothing but holes.</param>
    public void DeletePlaces(Offset baseOffset, bool afterLog = false)
    {
        // Before the lock, which the removal of a large file may hold while the settler begins a segment.
        if (!files.FileExists(PathOf(baseOffset, LogFileNames.Places)))
        {
            return;
        }

        lock (_naming)
        {
            try
            {
                if (afterLog)
                {
                    files.SyncFolder(Folder);
                }
            }
            catch (StorageShortageException)
            {
                // The room is needed. A start deletes such a segment again, or else reads none of it.
            }

            Delete(PathOf(baseOffset, LogFileNames.Places));
        }

        Collector?.NoteDeletion();
    }

    /// <summary>Creates an empty file in the folder, in place of any that has the name. Any thread.</summary>
    public IFile CreateNamed(string name)
    {
        lock (_naming)
        {
            Delete(Path.Combine(Folder, name));
            return files.Open(Path.Combine(Folder, name), FileOpenMode.CreateNew);
        }
    }

    /// <summary>Deletes a file of the folder. Any thread.</summary>
    public void DeleteNamed(string name)
    {
        lock (_naming)
        {
            Delete(Path.Combine(Folder, name));
        }
    }

    /// <summary>Gives the folder another name. Files that are open stay open.</summary>
    /// <exception cref="IOException">The folder has kept its name.</exception>
    public void Rename(string newFolder, Action<string, string> rename)
    {
        lock (_naming)
        {
            rename(Folder, newFolder);
            Folder = newFolder;
        }
    }

    /// <summary>The folder has another name, or none.</summary>
    public void MoveTo(string newFolder)
    {
        lock (_naming)
        {
            Folder = newFolder;
        }
    }
}
