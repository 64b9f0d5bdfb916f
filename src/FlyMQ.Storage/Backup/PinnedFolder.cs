using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Compaction;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Backup;

/// <summary>
/// The files that a folder had at one moment. Open handles keep their bytes while the broker appends to, renames and deletes
/// them. Files that it overwrites in place are kept in memory.
/// </summary>
internal sealed class PinnedFolder(IFiles files) : IDisposable
{
    private const int Attempts = 100;

    private readonly List<(string Name, IFile File, long Length)> _open = [];
    private readonly List<(string Name, byte[] Bytes)> _read = [];

    public long Bytes => _open.Sum(file => file.Length) + _read.Sum(file => (long)file.Bytes.Length);

    /// <param name="isInMemory">Whether a file of this name is read at once.</param>
    /// <param name="isLeftOut">Whether a file of this name is ignored.</param>
    /// <returns>Null if there is no such folder.</returns>
    /// <exception cref="OvertakenException">The folder changed during each attempt.</exception>
    public static PinnedFolder? Of(
        IFiles files,
        string path,
        Func<string, bool> isInMemory,
        Func<string, bool>? isLeftOut = null
    )
    {
        for (var attempt = 1; attempt <= Attempts; attempt++)
        {
            var pinned = new PinnedFolder(files);
            var isWhole = false;
            try
            {
                var names = Names();
                names.ForEach(name => pinned.Add(path, name, isInMemory(name)));
                isWhole = pinned.IsUnchangedIn(path) && names.SequenceEqual(Names());
                if (isWhole)
                {
                    return pinned;
                }
            }
            catch (DirectoryNotFoundException)
            {
                return null;
            }
            catch (IOException error) when (attempt < Attempts && error is not StorageShortageException)
            {
                // The broker may have deleted a listed file. The last attempt throws an error that stays.
            }
            finally
            {
                if (!isWhole)
                {
                    pinned.Dispose();
                }
            }
        }

        throw new OvertakenException($"{path} kept changing");

        List<string> Names() =>
            [
                .. files
                    .List(path)
                    .Where(entry => !entry.IsFolder && isLeftOut?.Invoke(entry.Name) != true)
                    .Select(entry => entry.Name),
            ];
    }

    /// <summary>The content of a file that is kept in memory; empty if the folder had none.</summary>
    public byte[] BytesOf(string name) => _read.Find(file => file.Name == name).Bytes ?? [];

    /// <summary>Writes the files without a flush. Segments get their kept batches, and so need no places.</summary>
    /// <param name="checkpoint">The store's. It says which segments have kept batches, even if their places are gone.</param>
    /// <exception cref="InvalidDataException">Such a segment lacks a batch.</exception>
    public void CopyTo(string target, IKeptBytes kept, StoreCheckpoint? checkpoint = null)
    {
        files.CreateFolderUnsynced(target);
        foreach (var (name, bytes) in _read)
        {
            using var copy = files.Open(Path.Combine(target, name), FileOpenMode.CreateNew);
            copy.Write(bytes, 0);
        }

        var covered = checkpoint is null ? [] : CoveredBytesOfKept(target, checkpoint);
        var places = _open
            .Where(file => LogFileNames.TryParse(file.Name, LogFileNames.Places, out _))
            .ToDictionary(file => file.Name, file => file.File);
        foreach (var (name, file, length) in _open.Where(file => !places.ContainsKey(file.Name)))
        {
            // Not disposed: both files stay this folder's.
            var whole = new SegmentFile(file, name, kept);
            if (
                LogFileNames.TryParse(name, LogFileNames.Log, out var segment)
                && places.TryGetValue(LogFileNames.Of(segment, LogFileNames.Places), out var ofSegment)
            )
            {
                whole.Attach(ofSegment, length);
            }

            var check = covered.TryGetValue(name, out var coveredBytes) ? new BatchCheck(name, coveredBytes) : null;
            FileCopy.Write(files, whole, length, Path.Combine(target, name), check);
        }
    }

    public void Dispose()
    {
        _open.ForEach(file => file.File.Dispose());
        _open.Clear();
    }

    // By the names of the log files. The small files are read from the copy, because the broker may have changed its own.
    private Dictionary<string, long> CoveredBytesOfKept(string copy, StoreCheckpoint ofStore)
    {
        if (PartitionMetadataFile.Read(files, copy) is not { } topicId)
        {
            return [];
        }

        // A stray has a checkpoint of its own.
        var lines = StoreCheckpoint.Read(files, copy).Logs.Values.ToList();
        var name = Path.GetFileName(copy);
        if (
            int.TryParse(name.AsSpan(name.LastIndexOf('-') + 1), CultureInfo.InvariantCulture, out var partition)
            && ofStore.Logs.TryGetValue(new TopicIdPartition(topicId, partition), out var known)
        )
        {
            lines = [known];
        }

        // A swap takes the old segment's places first, and the start of the copy finishes it.
        var replaced = _read
            .Where(file => _open.Exists(other => other.Name == SwapFile.NameOfLog(file.Name)))
            .Select(file => SwapRecord.Decode(file.Bytes)?.Base);
        return lines
            .SelectMany(NotedPlaces.NotesOf)
            .ExceptBy(replaced, note => note.Base)
            .ToDictionary(note => LogFileNames.Of(note.Base, LogFileNames.Log), note => note.Bytes);
    }

    private void Add(string folder, string name, bool isInMemory)
    {
        var path = Path.Combine(folder, name);
        if (isInMemory)
        {
            _read.Add((name, AtomicFile.Read(files, path)));
            return;
        }

        var file = files.Open(path, FileOpenMode.Read);
        _open.Add((name, file, file.Length));
    }

    private bool IsUnchangedIn(string folder) =>
        _read.TrueForAll(file =>
            AtomicFile.Read(files, Path.Combine(folder, file.Name)).AsSpan().SequenceEqual(file.Bytes)
        ) && _open.TrueForAll(file => file.File.PlaceOf(Path.Combine(folder, file.Name)) == FilePlace.Here);
}
