using System.Buffers.Binary;
using System.Globalization;
using System.IO.Hashing;
using FlyMQ.Base.Files;

namespace FlyMQ.Quorum.Raft.Log;

/// <summary>
/// Reads the metadata of data formats 1 and 2, which DotNext 6.12.0 wrote: a log of pages in <c>log/</c>, and
/// snapshots in <c>snapshots/</c>.
/// </summary>
/// <remarks>
/// Those releases refuse a <c>log/checkpoint</c> whose version they do not know. Every newer folder has such a file,
/// so that they never take it for an empty one. Writing that file is also the step that completes an import.
/// </remarks>
internal sealed class PagedLog(IFiles files, string folder)
{
    private const int DataPageBytes = 1 << 20,
        IndexPageBytes = 4096;

    // A slot of the index: term, length, offset, flags, an id, and the CRC-32 of the entry and of these five.
    private const int SlotBytes = 64,
        LengthAt = 8,
        OffsetAt = 16,
        FlagsAt = 24,
        CrcAt = 32;
    private const int IsConfiguration = 2;

    // The checkpoint: version, commit index, last index.
    private const int CheckpointBytes = 20,
        CheckpointVersion = 1,
        LastIndexAt = 12;

    // The state: whether there is a vote, for whom, and the term.
    private const int TermAt = 29;

    private readonly string _log = Path.Combine(folder, "log");
    private readonly string _snapshots = Path.Combine(folder, "snapshots");
    private readonly Dictionary<string, (long Number, byte[] Bytes)> _lastPages = [];

    /// <summary>True if an earlier release has used the folder, and no import was completed.</summary>
    public bool IsInUse => (files.FileExists(Checkpoint) || NewestSnapshot() is not null) && !IsRetired;

    public bool IsRetired => files.FileExists(Checkpoint) && AtomicFile.Read(files, Checkpoint).StartsWith(Retired);

    public long Term =>
        ReadIfThere(Path.Combine(_log, "state")) is { Length: >= TermAt + sizeof(long) } state
            ? Int64At(state, TermAt)
            : 0;

    private static ReadOnlySpan<byte> Retired => "\x03\0\0\0Data format 3: the metadata is in ../raft.log.\n"u8;

    private string Checkpoint => Path.Combine(_log, "checkpoint");

    public (LogPosition Position, byte[] Image)? ReadSnapshot() =>
        NewestSnapshot() is var (position, name)
            ? (position, AtomicFile.Read(files, Path.Combine(_snapshots, name)))
            : null;

    /// <exception cref="LogDamagedException">An entry is missing, or does not match its checksum.</exception>
    public IEnumerable<LogRecord> ReadEntriesAfter(long snapshotIndex)
    {
        var last = ReadIfThere(Checkpoint) switch
        {
            [] => 0,
            [CheckpointVersion, 0, 0, 0, ..] and { Length: CheckpointBytes } bytes => Int64At(bytes, LastIndexAt),
            _ => throw new LogDamagedException(Checkpoint, "is of no known format"),
        };
        for (var index = snapshotIndex + 1; index <= last; index++)
        {
            yield return new LogRecord.Entry(index, ReadEntry(index));
        }
    }

    /// <summary>Locks earlier releases out, durably, and then removes their files.</summary>
    public void Retire()
    {
        if (!IsRetired)
        {
            files.CreateFolder(_log);
            AtomicFile.Write(files, Checkpoint, Retired);
        }

        if (files.List(_log).Count > 1 || files.FolderExists(_snapshots))
        {
            // A killed process may have renamed the checkpoint without flushing its name.
            files.SyncFolder(_log);
            files.Delete(Path.Combine(_log, "state"));
            files.DeleteFolder(Path.Combine(_log, "data"));
            files.DeleteFolder(Path.Combine(_log, "metadata"));
            files.DeleteFolder(_snapshots);
        }
    }

    private static long Int64At(byte[] bytes, int at) => BinaryPrimitives.ReadInt64LittleEndian(bytes.AsSpan(at));

    private LogEntry ReadEntry(long index)
    {
        var slot = ReadPages("metadata", IndexPageBytes, index * SlotBytes, SlotBytes);
        var (length, offset) = (Int64At(slot, LengthAt), Int64At(slot, OffsetAt));
        var isPossible = length is >= 0 and <= 256 * DataPageBytes && offset >= 0;
        var payload = isPossible ? ReadPages("data", DataPageBytes, offset, (int)length) : [];
        var crc = new Crc32();
        crc.Append(payload);
        crc.Append(slot.AsSpan(0, CrcAt));
        return crc.GetCurrentHashAsUInt32() == BinaryPrimitives.ReadUInt32LittleEndian(slot.AsSpan(CrcAt))
            ? new LogEntry(Int64At(slot, 0), (slot[FlagsAt] & IsConfiguration) == 0 ? payload : [])
            : throw new LogDamagedException(_log, $"has an entry {index} that does not match its checksum");
    }

    private byte[] ReadPages(string kind, int pageBytes, long address, int count)
    {
        var bytes = new byte[count];
        for (var done = 0; done < count; )
        {
            var (number, at) = Math.DivRem(address + done, pageBytes);
            if (!_lastPages.TryGetValue(kind, out var page) || page.Number != number)
            {
                var read = ReadIfThere(Path.Combine(_log, kind, number.ToString(CultureInfo.InvariantCulture)));
                // What a page lacks counts as zeros, and the entry's checksum judges them.
                Array.Resize(ref read, pageBytes);
                _lastPages[kind] = page = (number, read);
            }

            var part = (int)Math.Min(count - done, pageBytes - at);
            page.Bytes.AsSpan((int)at, part).CopyTo(bytes.AsSpan(done));
            done += part;
        }

        return bytes;
    }

    // A whole snapshot is named by its index and term.
    private (LogPosition Position, string Name)? NewestSnapshot()
    {
        (LogPosition Position, string Name)? newest = null;
        foreach (var file in files.FolderExists(_snapshots) ? files.List(_snapshots) : [])
        {
            if (
                file.Name.Split('-') is [var indexText, var termText]
                && long.TryParse(indexText, CultureInfo.InvariantCulture, out var index)
                && long.TryParse(termText, CultureInfo.InvariantCulture, out var term)
                && index > (newest?.Position.Index ?? 0)
            )
            {
                newest = (new LogPosition(index, term), file.Name);
            }
        }

        return newest;
    }

    private byte[] ReadIfThere(string path) => files.FileExists(path) ? AtomicFile.Read(files, path) : [];
}
