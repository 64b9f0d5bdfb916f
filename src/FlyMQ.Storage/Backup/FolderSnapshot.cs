using FlyMQ.Base.Files;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Backup;

/// <summary>
/// A data folder as a crash could have left it, taken by another process while the broker runs. It only reads the folder.
/// Logs must not be truncated meanwhile, so it is for single nodes. docs/internals/backup.md has the reasons for its order.
/// </summary>
public sealed class FolderSnapshot
{
    private const string Topics = "topics",
        JournalFolder = "journal";
    private const int Attempts = 50;

    private readonly IFiles _files;
    private readonly string _source;
    private readonly Dictionary<string, PinnedFolder> _folders = [];

    private FolderSnapshot(IFiles files, string source) => (_files, _source) = (files, source);

    /// <summary>Copies a data folder into an empty one, and flushes the copy.</summary>
    /// <param name="keptFreeBytes">The space that the copy has to leave on its disk.</param>
    /// <exception cref="IOException">The copy is incomplete.</exception>
    /// <exception cref="InvalidDataException">The checkpoint is damaged.</exception>
    public static void Copy(IFiles files, string source, string target, long keptFreeBytes)
    {
        // For all attempts: opening the files of days may take longer than the broker needs for its next checkpoint.
        using var kept = new PinnedKept(files, Path.Combine(source, JournalFolder));
        for (var attempt = 1; ; attempt++)
        {
            var snapshot = new FolderSnapshot(files, source);
            try
            {
                snapshot.CopyTo(target, kept, keptFreeBytes);
                return;
            }
            catch (OvertakenException error)
            {
                if (attempt == Attempts)
                {
                    throw new IOException(
                        $"{Attempts} attempts have failed, the last because {error.Message}. Try it with less load, a faster disk or a larger storage.journal_bytes.",
                        error
                    );
                }

                files.DeleteFolder(Path.Combine(target, JournalFolder));
            }
            finally
            {
                snapshot._folders.Values.ToList().ForEach(folder => folder.Dispose());
            }
        }
    }

    private void CopyTo(string target, PinnedKept kept, long keptFreeBytes)
    {
        using var top = PinTop();
        var checkpoint = StoreCheckpoint.Read(_files, _source);
        using (var journal = new PinnedJournal(_files, checkpoint))
        {
            PinAll(top, kept, journal);
            journal.CopyTo(Path.Combine(target, JournalFolder));
        }

        var lacking = _folders.Values.Sum(folder => folder.Bytes) + keptFreeBytes - _files.FreeBytes(target);
        if (lacking > 0)
        {
            throw new IOException($"The disk of {target} needs {(lacking >> 20) + 1} MiB more free space.");
        }

        _files.CreateFolderUnsynced(Path.Combine(target, Topics));
        foreach (var (name, folder) in _folders)
        {
            try
            {
                folder.CopyTo(Path.Combine(target, name), kept, checkpoint);
            }
            catch (Exception lost) when (lost is EndOfStreamException or InvalidDataException or DamagedLogException)
            {
                throw new IOException(
                    $"{name} has lost records: {lost.Message} Bring that file back, or delete those records.",
                    lost
                );
            }

            // The broker's disk gets back the segments that were deleted meanwhile.
            folder.Dispose();
        }

        // Last, because no broker starts on records without their checkpoint.
        top.CopyTo(target, kept);
        _files.SyncAll(target);
    }

    private void PinAll(PinnedFolder top, PinnedKept kept, PinnedJournal journal)
    {
        try
        {
            kept.Pin(journal.FirstGeneration);
            PinNewLogs();
            journal.Pin(Path.Combine(_source, JournalFolder));
        }
        catch (FileNotFoundException error)
        {
            throw new OvertakenException("a file was deleted", error);
        }

        using var now = PinTop();
        string[] allowDeletions = [StoreCheckpoint.FileName, StartsFile.FileName];
        if (!allowDeletions.All(name => top.BytesOf(name).AsSpan().SequenceEqual(now.BytesOf(name))))
        {
            throw new OvertakenException("the broker wrote a checkpoint while the files were being opened");
        }

        PinNewLogs();
        Pin("metadata", isInMemory: _ => true);
        Pin(Path.Combine("metadata", "log"), isInMemory: _ => true);
        Pin("audit", isInMemory: _ => false);
    }

    private PinnedFolder PinTop() =>
        PinnedFolder.Of(
            _files,
            _source,
            isInMemory: name => name is StoreCheckpoint.FileName or StartsFile.FileName,
            isLeftOut: name => name is ['.', ..] or StoreCheckpoint.CleanShutdown or "arrival-times"
        ) ?? throw new DirectoryNotFoundException($"{_source} does not exist.");

    // A folder without its topic's id is no log yet. One with another id belongs to a new topic of the same name.
    private void PinNewLogs()
    {
        foreach (var entry in _files.List(Path.Combine(_source, Topics)))
        {
            var name = Path.Combine(Topics, entry.Name);
            if (
                !name.EndsWith(LogFileNames.DeletedSuffix, StringComparison.Ordinal)
                && entry.IsFolder
                && TopicIdIn(name) is { } id
                && !id.AsSpan().SequenceEqual(_folders.GetValueOrDefault(name)?.BytesOf(LogFileNames.PartitionMetadata))
            )
            {
                // The files without an extension are the cleaner's swap record and the leader epochs.
                Pin(name, isInMemory: file => file == LogFileNames.PartitionMetadata || !Path.HasExtension(file));
            }
        }
    }

    private byte[]? TopicIdIn(string name)
    {
        var folder = Path.Combine(_source, name);
        try
        {
            return name.Contains('-', StringComparison.Ordinal) && !LogFolderNames.IsForeign(_files, folder)
                ? AtomicFile.Read(_files, Path.Combine(folder, LogFileNames.PartitionMetadata))
                : null;
        }
        catch (IOException error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            return !name.EndsWith(LogFileNames.StraySuffix, StringComparison.Ordinal) && IsNameless(folder)
                ? throw new IOException(
                    $"{name} has records but no {LogFileNames.PartitionMetadata}. The next start writes that file again.",
                    error
                )
                : null;
        }
    }

    // One listing has both facts, because a new log may be made meanwhile.
    private bool IsNameless(string folder)
    {
        try
        {
            var entries = _files.List(folder);
            return entries.Any(entry => entry.Length > 0 && LogFolderNames.IsForRecords(entry))
                && entries.All(entry => entry.Name != LogFileNames.PartitionMetadata);
        }
        catch (IOException error) when (error is FileNotFoundException or DirectoryNotFoundException)
        {
            return false;
        }
    }

    private void Pin(string name, Func<string, bool> isInMemory)
    {
        if (PinnedFolder.Of(_files, Path.Combine(_source, name), isInMemory) is { } folder)
        {
            _folders.GetValueOrDefault(name)?.Dispose();
            _folders[name] = folder;
        }
    }
}
