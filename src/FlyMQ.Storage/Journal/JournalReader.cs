using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Recovery;

namespace FlyMQ.Storage.Journal;

/// <summary>
/// Reads the journal of a process that has ended: every whole record from a generation on, in order, up to the first that is not whole. That one is
/// the torn end of the last flush, which was never acknowledged. If a later flush follows it, the journal is damaged and the start is refused.
/// </summary>
/// <remarks>
/// Most of the journal is covered by the checkpoint, or of an earlier life. Nobody needs that part, so the disk need not be able to read it. The start is refused only if acknowledged records may be in a
/// page that cannot be read.
/// </remarks>
/// <param name="files">The file system.</param>
/// <param name="folder">The journal's folder.</param>
/// <param name="isCovered">The process was stopped cleanly, so the checkpoint covers all records.</param>
internal sealed class JournalReader(IFiles files, string folder, bool isCovered)
{
    private const string Suffix = ".journal";
    private const int ReadAhead = 1 << 20;

    // Files whose first page the disk cannot read, and where no later page has a record of the process that ended.
    private readonly List<Unread> _unread = [];
    private long _greatestGeneration;
    private List<string>? _kept;

    /// <summary>The generation that this process begins with, once <see cref="Replay"/> has run: greater than any that is known from the disk.</summary>
    /// <param name="clean">The start writes no checkpoint, so the process uses the secret that the last one names.</param>
    /// <param name="secret">This process' own otherwise.</param>
    public long NextGeneration(bool clean, uint secret)
        => clean && JournalGeneration.HasSecret(_greatestGeneration) ? JournalGeneration.Next(_greatestGeneration) : JournalGeneration.Next(_greatestGeneration, secret);

    /// <summary>The greatest sequence on disk or covered.</summary>
    public long LastSequence { get; private set; }

    public static bool IsJournalFile(string name) => name.EndsWith(Suffix, StringComparison.Ordinal) && NumberOf(name) > 0;

    public static string NameOf(int number) => string.Create(CultureInfo.InvariantCulture, $"{number:D8}{Suffix}");

    public static int NumberOf(string name)
        => int.TryParse(name.AsSpan(0, name.Length - Suffix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    /// <summary>Refuses a journal that does not go on where the checkpoint ends. To be asked before logs are cut back to what the checkpoint says.</summary>
    /// <exception cref="JournalDamagedException">Records between the two are missing.</exception>
    public void RequireContinuation(StoreCheckpoint checkpoint)
    {
        var found = Survey(checkpoint.Generation);
        if (found is [var next, ..] && next.First.Sequence <= checkpoint.CoveredSequence + 1)
        {
            return;
        }

        // The replay judges a file that the disk cannot read.
        if (checkpoint.IsJournalBegun && _unread.Count == 0 && !found.Exists(file => file.First.Generation == checkpoint.Generation))
        {
            throw JournalDamagedException.Lost(folder);
        }

        if (found is [var first, ..])
        {
            new Place(checkpoint.CoveredSequence, 0, first.Path, 0).RefuseAfter(first.First);
        }
    }

    /// <param name="fromGeneration">Files of earlier lives are covered by the checkpoint.</param>
    /// <param name="coveredSequence">So are records up to this one.</param>
    /// <param name="apply">Header and whole record; the bytes are valid during the call.</param>
    /// <param name="progress">Bytes read so far, of all: told at the beginning, after each piece of about 1 MiB and at the end.</param>
    /// <exception cref="JournalDamagedException">A record is not whole although later ones were flushed, or the disk cannot read a page where there may be one.</exception>
    public void Replay(long fromGeneration, long coveredSequence, Action<JournalRecord, ReadOnlySpan<byte>> apply, Action<long, long> progress)
    {
        _greatestGeneration = Math.Max(_greatestGeneration, fromGeneration);
        LastSequence = Math.Max(LastSequence, coveredSequence);
        var found = Survey(fromGeneration);
        var total = found.Sum(f => f.Length);
        var done = 0L;
        var at = new Place(coveredSequence, 0, Path.Combine(folder, NameOf(1)), 0);
        // Where the disk cannot read on.
        JournalDamagedException? unreadable = null;
        progress(done, total);
        foreach (var file in found)
        {
            // Records are numbered without gaps. A file that does not begin with the next number follows a torn flush, or damage.
            if (file.First.Sequence > Math.Max(at.Sequence, coveredSequence) + 1)
            {
                RefuseToSkip(file, at, coveredSequence);
            }
            else
            {
                var before = done;
                unreadable = ReadFile(file, coveredSequence, apply, position => progress(before + position, total), ref at);
            }

            done += file.Length;
            progress(done, total);
        }

        if (!isCovered)
        {
            RequireUnused(found.Count == 0 ? 0 : found[^1].Length - at.Position);
            if (unreadable is not null)
            {
                throw unreadable;
            }
        }
    }

    // A torn flush may end in a file that it has begun, and then the file has nothing else. Flushes after that one show that records before them were acknowledged.
    private void RefuseToSkip(Found found, Place end, long coveredSequence)
    {
        if (found.IsBeginUnread)
        {
            throw JournalDamagedException.Unreadable(found.Path, 0);
        }

        using var file = files.Open(found.Path, FileOpenMode.Read);
        LookBehind(file, found, end, from: 0, coveredSequence);
    }

    // A file is begun when a record does not fit into the rest of the one before. So this record is longer than the rest, and an older page that it would have replaced shows that the file was not begun.
    private void RequireUnused(long rest)
    {
        foreach (var file in _unread.Where(f => f.OlderAt + (2 * ChunkPool.PageSize) > rest))
        {
            throw JournalDamagedException.Unreadable(file.Path, 0);
        }
    }

    /// <summary>The paths of the kept files that a replay reads.</summary>
    public List<string> KeptFrom(long fromGeneration)
    {
        if (_kept is null)
        {
            var folderOfKept = new KeptFolder(files, folder);
            var generations = folderOfKept.List();
            // Also one that has no record has used up its name.
            _greatestGeneration = Math.Max(_greatestGeneration, generations.LastOrDefault());
            _kept = [.. generations.Where(generation => generation >= fromGeneration).Select(folderOfKept.PathOf)];
        }

        return _kept;
    }

    // The first record of each file tells the life it is in. A file that was never written, or whose first page is torn, has none.
    private List<Found> Survey(long fromGeneration)
    {
        var found = new List<Found>();
        _unread.Clear();
        var page = new byte[ChunkPool.PageSize];
        var kept = KeptFrom(fromGeneration);
        foreach (var path in files.List(folder).Where(e => IsJournalFile(e.Name)).Select(e => Path.Combine(folder, e.Name)).Concat(kept))
        {
            using var file = files.Open(path, FileOpenMode.Read);
            var length = file.Length;
            if (FirstRecord(file, path, length, fromGeneration, page, out var isUnread) is { } record)
            {
                _greatestGeneration = Math.Max(_greatestGeneration, record.Generation);
                LastSequence = Math.Max(LastSequence, record.Sequence);
                if (record.Generation >= fromGeneration)
                {
                    found.Add(new Found(path, record, length, isUnread, kept.Contains(path)));
                }
            }
        }

        found.Sort((a, b) => a.First.Generation.CompareTo(b.First.Generation));
        return found;
    }

    // If the first page is damaged, the next one that begins with a record shows that some are lost. Unlike the first page it may belong to a value, where a client can write such a beginning. Only
    // the secret tells the two apart.
    private JournalRecord? FirstRecord(IFile file, string path, long length, long fromGeneration, byte[] page, out bool isUnread)
    {
        isUnread = false;
        var olderAt = long.MaxValue / 2;
        for (long position = 0; position < length; position += page.Length)
        {
            if (!TryRead(file, page, position, out var read))
            {
                isUnread |= position == 0;
                continue;
            }

            var isEmpty = !read.ContainsAnyExcept((byte)0);
            var isRecord = JournalRecord.TryRead(read, out var record) && record.HasIntactHeader(read);
            if (isRecord && (position == 0 || (JournalGeneration.AreOfOneProcess(record.Generation, fromGeneration) && (!isUnread || record.Generation >= fromGeneration))))
            {
                return record;
            }

            if (position == 0 && isEmpty)
            {
                return null;
            }

            olderAt = isEmpty || isRecord ? Math.Min(olderAt, position) : olderAt;
        }

        if (isUnread)
        {
            _unread.Add(new Unread(path, olderAt));
        }

        return null;
    }

    private static bool TryRead(IFile file, byte[] page, long position, out ReadOnlySpan<byte> read)
    {
        try
        {
            read = page.AsSpan(0, file.Read(page, position));
            return true;
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            read = default;
            return false;
        }
    }

    /// <returns>The page that the disk cannot read and where the next record would be; null when the records end without one.</returns>
    private JournalDamagedException? ReadFile(Found found, long coveredSequence, Action<JournalRecord, ReadOnlySpan<byte>> apply, Action<long> progress, ref Place at)
    {
        using var file = files.Open(found.Path, FileOpenMode.Read);
        using var window = new JournalWindow(file, found.Length, ReadAhead);
        for (var isFirst = true; ; isFirst = false)
        {
            var isRead = ReadRecords(window, found, isFirst, coveredSequence, apply, progress, ref at);
            if (LookBehind(file, found, at, at.Position, coveredSequence) is { } next)
            {
                at = next;
            }
            else
            {
                return isRead ? null : JournalDamagedException.Unreadable(found.Path, window.UnreadablePage);
            }
        }
    }

    /// <summary>Reads records up to the first that is not whole. The place is the end of the last one afterwards.</summary>
    /// <returns>False when the disk cannot read what follows.</returns>
    private bool ReadRecords(JournalWindow window, Found found, bool isFirst, long coveredSequence, Action<JournalRecord, ReadOnlySpan<byte>> apply, Action<long> progress, ref Place at)
    {
        var position = isFirst ? 0 : at.Position;
        var told = position;
        var isRead = true;
        while (position < found.Length)
        {
            isRead = window.TryRead(position, JournalRecord.HeaderSize, out var bytes);
            if (!isRead)
            {
                break;
            }

            if (!JournalRecord.TryRead(bytes, out var record))
            {
                if (position % ChunkPool.PageSize == 0)
                {
                    break;
                }

                // The rest of the page after the end of a flush.
                position = (position + ChunkPool.PageSize - 1) / ChunkPool.PageSize * ChunkPool.PageSize;
                continue;
            }

            // A mark of another life: what follows is what the file held before.
            if (record.Generation != found.First.Generation || record.PayloadLength > found.Length - position - JournalRecord.HeaderSize)
            {
                break;
            }

            isRead = window.TryRead(position, JournalRecord.HeaderSize + record.PayloadLength, out bytes);
            if (!isRead || !record.IsWhole(bytes) || (position > 0 && record.Sequence != at.Sequence + 1))
            {
                break;
            }

            if (record.Sequence > coveredSequence)
            {
                apply(found.IsKept ? record with { Kept = new KeptPlace(record.Generation, (int)position + JournalRecord.HeaderSize) } : record, bytes);
            }

            at = new Place(record.Sequence, record.Round, found.Path, position);
            LastSequence = Math.Max(LastSequence, record.Sequence);
            position += JournalRecord.SizeOf(record.PayloadLength);
            if (position - told >= ReadAhead)
            {
                told = position;
                progress(position);
                // Records written without storage.sync=commit may exist only in the page cache.
                if (record.IsFlushed)
                {
                    window.DropReadPages();
                }
            }
        }

        at = at with { Path = found.Path, Position = position };
        return isRead;
    }

    /// <summary>Looks for records of the same life from a position on, after the place where the reading ended. Refuses the start if acknowledged ones are missing before them.</summary>
    /// <returns>The place to read on from, if the checkpoint covers all that is missing; null when there is none.</returns>
    private Place? LookBehind(IFile file, Found found, Place end, long from, long coveredSequence)
    {
        var page = new byte[ChunkPool.PageSize];
        for (var at = from / ChunkPool.PageSize * ChunkPool.PageSize; at < found.Length; at += ChunkPool.PageSize)
        {
            // A page that the disk cannot read proves nothing. Others do, for each flush begins with a new page.
            if (TryRead(file, page, at, out var read) && JournalRecord.TryRead(read, out var record) && record.Generation == found.First.Generation && record.HasIntactHeader(read))
            {
                if (at > from && record.Sequence <= coveredSequence + 1 && JournalGeneration.HasSecret(record.Generation))
                {
                    return new Place(record.Sequence - 1, record.Round - 1, found.Path, at);
                }

                LastSequence = Math.Max(LastSequence, record.Sequence);
                end.RefuseAfter(record);
            }
        }

        return null;
    }

    /// <summary>How far a replay has come.</summary>
    private readonly record struct Place(long Sequence, long Round, string Path, long Position)
    {
        // A flush is the pages of one round. Rounds after the torn one are proof that the torn one had been flushed.
        public void RefuseAfter(in JournalRecord later)
        {
            if (later.IsFlushed && later.Sequence > Sequence + 1 && later.Round > Round + 1)
            {
                throw new JournalDamagedException(Path, Position);
            }
        }
    }

    /// <param name="IsBeginUnread">The disk cannot read the first page. The record is that of a later one.</param>
    private readonly record struct Found(string Path, JournalRecord First, long Length, bool IsBeginUnread, bool IsKept);

    /// <param name="Path">The file.</param>
    /// <param name="OlderAt">The position of the first page that was written in an earlier life of the file, or never.</param>
    private readonly record struct Unread(string Path, long OlderAt);
}

/// <summary>The journal is damaged: records that may have been acknowledged cannot be read. Nothing was changed on disk.</summary>
public sealed class JournalDamagedException : IOException
{
    internal JournalDamagedException(string path, long position)
        : this(path, position, $"The journal is damaged: records are missing at byte {position} of {path} although later flushes reached the disk. That file is damaged there, or one next to it is lost. Nothing was changed.")
    {
    }

    private JournalDamagedException(string path, long position, string message, Exception? cause = null)
        : base(message, cause) => (FilePath, Position) = (path, position);

    public string FilePath { get; }

    public long Position { get; }

    /// <summary>The disk cannot read a page, and the message says how to give that one up.</summary>
    internal bool IsUnread { get; private init; }

    internal static JournalDamagedException Lost(string folder) =>
        new(folder, 0, $"The journal is damaged: the file of {folder} in which the last checkpoint ends is lost or overwritten. Nothing was changed.");

    /// <summary>The same with further sentences. This one is its inner exception.</summary>
    internal JournalDamagedException With(string advice) => new(FilePath, Position, $"{Message} {advice}", this);

    /// <param name="path">The file.</param>
    /// <param name="page">The position of a page that the disk cannot read.</param>
    internal static JournalDamagedException Unreadable(string path, long page) => new(path, page, string.Create(
        CultureInfo.InvariantCulture,
        $"The disk cannot read the {ChunkPool.PageSize} bytes of {path} from byte {page} on. Acknowledged records may be there, so nothing was changed. To start without them and without what follows them in the journal, overwrite these bytes with zeros: dd if=/dev/zero of='{path}' bs={ChunkPool.PageSize} seek={page / ChunkPool.PageSize} count=1 conv=notrunc"))
    {
        IsUnread = true,
    };
}
