using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Compaction;

/// <summary>
/// The file <c>swap-N</c> in a log's folder, and the new segment's files <c>swap-N.KIND.cleaned</c> beside it. The swap has
/// happened once <c>swap-N</c> has its <see cref="SwapRecord"/>: a start then finishes it, and otherwise deletes the files.
/// </summary>
/// <param name="number">Counts the log's swaps, so that no file of one can be taken for another's.</param>
internal sealed class SwapFile(SegmentFiles files, long number) : IDisposable
{
    private const string Prefix = "swap-";
    private const string Suffix = ".cleaned";
    private const int SpareNotes = 64;

    private static readonly string[] Kinds = [LogFileNames.OffsetIndex, LogFileNames.TimeIndex, LogFileNames.Log];

    private IFile? _file;
    private bool _mayBeCommitted;

    private string Name => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{number}");

    /// <summary>Called at start. Finishes a swap that the checkpoint does not know, and deletes the files of all others.</summary>
    /// <param name="entries">The log's folder.</param>
    /// <returns>The checkpoint's line after that swap; null if the folder has no file of any swap.</returns>
    public static LogCheckpoint? Recover(SegmentFiles files, IReadOnlyList<FolderEntry> entries, LogCheckpoint line)
    {
        List<string> names =
        [
            .. entries.Select(e => e.Name).Where(name => name.StartsWith(Prefix, StringComparison.Ordinal)),
        ];
        if (names.Count == 0)
        {
            return null;
        }

        var newest = names
            .Where(name => !Path.HasExtension(name))
            .Select(name => SwapRecord.Decode(AtomicFile.Read(files.Files, Path.Combine(files.Folder, name))))
            .MaxBy(record => record?.Progress.Swaps);
        if (newest?.Progress.Swaps > (line.Cleaner?.Swaps ?? 0))
        {
            using var swap = new SwapFile(files, newest.Progress.Swaps);
            swap.Finish(newest, entries);
            names.Remove(swap.Name);
            line = newest.Over(line);
        }

        names.ForEach(files.DeleteNamed);
        return line;
    }

    /// <summary>The name of the new segment's log file until it takes the old one's.</summary>
    /// <param name="swap">The name of a file <c>swap-N</c>.</param>
    public static string NameOfLog(string swap) => $"{swap}{LogFileNames.Log}{Suffix}";

    /// <summary>Creates one of the new segment's files.</summary>
    public IFile Create(string kind) => files.CreateNamed(NameOf(kind));

    /// <summary>Brings all names to disk, and takes the handle and the room that <see cref="Commit"/> needs.</summary>
    /// <param name="segments">The number of the log's segments.</param>
    public void Prepare(int segments)
    {
        _file = files.CreateNamed(Name);
        // The log may get more segments meanwhile.
        _file.Write(new byte[SwapRecord.SizeWith(segments + SpareNotes)], 0);
        _file.Flush();
        // This also makes the last swap's renames durable, which the next start would not repeat after this one.
        files.Files.SyncFolder(files.Folder);
    }

    /// <summary>After an exception, only the next start can tell whether the swap has happened.</summary>
    public void Commit(SwapRecord record)
    {
        var bytes = record.Encode();
        _mayBeCommitted = true;
        _file!.Write(bytes, 0);
        _file.Flush();
    }

    /// <summary>Gives the new segment's files their names. The next checkpoint or swap brings these to disk.</summary>
    public void Rename(Offset baseOffset)
    {
        files.HasChanged = true;
        // First, so that nobody finds the old segment's places beside the new one.
        files.DeletePlaces(baseOffset);
        foreach (var kind in Kinds)
        {
            var path = Path.Combine(files.Folder, NameOf(kind));
            if (files.Files.FileExists(path))
            {
                files.Files.Rename(path, files.PathOf(baseOffset, kind));
            }
        }

        files.DeleteNamed(new SwapFile(files, number - 1).Name);
    }

    /// <summary>Deletes the files of a swap that has not happened.</summary>
    public void Dispose()
    {
        _file?.Dispose();
        if (!_mayBeCommitted)
        {
            Array.ForEach([Name, .. Kinds.Select(NameOf)], files.DeleteNamed);
        }
    }

    private string NameOf(string kind) => $"{Name}{kind}{Suffix}";

    private void Finish(SwapRecord record, IReadOnlyList<FolderEntry> entries)
    {
        _mayBeCommitted = true;
        // The last process may have ended before its flush, or that flush may have failed.
        _file = files.Files.Open(Path.Combine(files.Folder, Name), FileOpenMode.Existing);
        Commit(record);
        Rename(record.Base);
        foreach (var (entry, kind) in entries.SelectMany(_ => Kinds, (entry, kind) => (entry, kind)))
        {
            if (LogFileNames.TryParse(entry.Name, kind, out var old) && old > record.Base && old < record.End)
            {
                files.DeleteNamed(entry.Name);
            }
        }
    }
}
