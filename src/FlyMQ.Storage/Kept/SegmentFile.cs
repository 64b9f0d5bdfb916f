using System.Runtime.InteropServices;
using FlyMQ.Base.Files;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Kept;

/// <summary>
/// A segment as one file in Kafka's format. Its log file has a hole for each kept batch, and its <c>.places</c> file
/// says where the bytes are. Read by anybody, and written by the settler.
/// </summary>
internal sealed class SegmentFile : IFile
{
    /// <summary>A read that passes a multiple of this announces so many bytes, one such step ahead.</summary>
    private const int ReadAheadBytes = 2 << 20;

    private readonly IFile _log;
    private readonly string _path;
    private readonly IKeptBytes _kept;
    private IFile? _places;
    private Action? _closed;
    private int _count;

    // No entry ends behind this.
    private long _end;

    // Only a guess, so readers may overwrite each other's.
    private int _lastRead;

    /// <param name="log">The log file, which this one owns.</param>
    /// <param name="path">Its path, for messages.</param>
    /// <param name="kept">Reads the kept files.</param>
    public SegmentFile(IFile log, string path, IKeptBytes kept) => (_log, _path, _kept) = (log, path, kept);

    public bool HasPlaces => _places is not null;

    public long Length => _log.Length;

    public long LastWriteMs => _log.LastWriteMs;

    /// <summary>Takes over the <c>.places</c> file, also if this throws.</summary>
    /// <param name="places">The file.</param>
    /// <param name="size">The bytes of the segment that count. A crash or a full disk may have left entries behind them.</param>
    /// <param name="count">The entries of those bytes, if known. Otherwise a damaged last one passes for a torn one.</param>
    /// <param name="closed">Called when the file is closed.</param>
    public void Attach(IFile places, long size, int? count = null, Action? closed = null)
    {
        (_places, _end, _closed) = (places, size, closed);
        Volatile.Write(ref _count, count ?? CountBelow(size, (int)(places.Length / PlaceEntry.Size)));
    }

    /// <summary>Appends kept batches, once the file <see cref="HasPlaces"/>. After an exception it can be repeated.</summary>
    /// <returns>The number of all entries.</returns>
    public int Keep(ReadOnlySpan<PlaceEntry> entries)
    {
        var bytes = new byte[entries.Length * PlaceEntry.Size];
        for (var i = 0; i < entries.Length; i++)
        {
            entries[i].Encode(bytes.AsSpan(i * PlaceEntry.Size));
        }

        _places!.Write(bytes, (long)_count * PlaceEntry.Size);
        _end = entries[^1].End;
        _log.AppendHole(entries[0].Position, _end - entries[0].Position);
        Volatile.Write(ref _count, _count + entries.Length);
        return _count;
    }

    /// <summary>Sums up the kept batches that begin below a position. Null if there are none.</summary>
    /// <param name="firstGeneration">That of the segment's first kept batch.</param>
    public KeptSummary? SummaryBelow(long position, long firstGeneration) =>
        CountBelow(position, _count) is > 0 and var count && EntryAt(count - 1) is var last
            ? new KeptSummary(count, last.Position, firstGeneration, last.Place.Generation)
            : null;

    public int Read(Span<byte> destination, long position)
    {
        var count = Volatile.Read(ref _count);
        ReadAhead(position, position + destination.Length, count);
        var done = 0;
        for (var index = IndexBehind(position, count); done < destination.Length && index < count; index++)
        {
            var entry = EntryAt(_lastRead = index);
            var before = destination[done..][
                ..(int)Math.Clamp(entry.Position - position - done, 0, destination.Length - done)
            ];
            var read = _log.Read(before, position + done);
            done += read;
            if (read < before.Length || done == destination.Length)
            {
                return done;
            }

            var skipped = (int)(position + done - entry.Position);
            var kept = destination.Slice(done, Math.Min(entry.Length - skipped, destination.Length - done));
            if (!_kept.TryRead(kept, entry.Place with { Position = entry.Place.Position + skipped }))
            {
                return done;
            }

            done += kept.Length;
        }

        return done + _log.Read(destination[done..], position + done);
    }

    public int? TryReadDirect(Span<byte> pages, long position) =>
        HasPlaces ? null : _log.TryReadDirect(pages, position);

    public int SendTo(SafeHandle socket, long position, int count)
    {
        var entries = Volatile.Read(ref _count);
        var (at, end) = (position, position + count);
        (long Generation, IFile? File) open = default;
        try
        {
            for (var index = IndexBehind(position, entries); at < end && index < entries; index++)
            {
                var entry = EntryAt(_lastRead = index);
                if (!TrySend(_log, at, entry.Position) || at == end)
                {
                    return Sent();
                }

                if (open.Generation != entry.Place.Generation)
                {
                    open.File?.Dispose();
                    open = (entry.Place.Generation, _kept.TryOpenToSend(entry.Place.Generation));
                }

                if (open.File is null || !TrySend(open.File, entry.Place.Position + at - entry.Position, entry.End))
                {
                    return Sent();
                }
            }

            _ = TrySend(_log, at, end);
            return Sent();
        }
        finally
        {
            open.File?.Dispose();
        }

        bool TrySend(IFile file, long positionInFile, long upTo)
        {
            upTo = Math.Min(upTo, end);
            at += at < upTo ? file.SendTo(socket, positionInFile, (int)(upTo - at)) : 0;
            return at >= upTo;
        }

        int Sent()
        {
            ReadAhead(position, at, entries);
            return (int)(at - position);
        }
    }

    public void Write(ReadOnlySpan<byte> source, long position) => _log.Write(source, position);

    public void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position) => _log.Write(sources, position);

    public bool TryWriteDirect(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position) =>
        _log.TryWriteDirect(sources, position);

    public void DropFromCache(long position, long length) => _log.DropFromCache(position, length);

    public void StartWriteBack(long position, long length)
    {
        _log.StartWriteBack(position, length);
        (length == 0 ? _places : null)?.StartWriteBack(0, 0);
    }

    public void AwaitWriteBack(long position, long length)
    {
        try
        {
            _log.AwaitWriteBack(position, length);
        }
        finally
        {
            (length == 0 ? _places : null)?.AwaitWriteBack(0, 0);
        }
    }

    public void Flush()
    {
        _log.Flush();
        _places?.Flush();
    }

    public void ConfirmSync(string synced)
    {
        _log.ConfirmSync(synced);
        _places?.ConfirmSync(synced);
    }

    public void Truncate(long length)
    {
        if (_places is not null)
        {
            Volatile.Write(ref _count, length >= _end ? _count : CountBelow(length, _count));
            _places.Truncate((long)_count * PlaceEntry.Size);
        }

        _log.Truncate(length);
    }

    public FilePlace PlaceOf(string path) => _log.PlaceOf(path);

    public bool IsLastReference() => _log.IsLastReference();

    public void Preallocate(long length) => _log.Preallocate(length);

    public void Dispose()
    {
        _log.Dispose();
        _places?.Dispose();
        _closed?.Invoke();
    }

    // From the end, because what no checkpoint covers may be torn anywhere.
    private int CountBelow(long size, int count)
    {
        while (count > 0 && !(PlaceEntry.Read(_places!, count - 1)?.Position < size))
        {
            count--;
        }

        return count;
    }

    // The system cannot foresee these reads, which jump from file to file.
    private void ReadAhead(long from, long to, int count)
    {
        var (first, end) = ((from / ReadAheadBytes) + 2, (to / ReadAheadBytes) + 2);
        if (first < end && count > 0)
        {
            _kept.ReadAhead(EntriesBetween(first * ReadAheadBytes, end * ReadAheadBytes, count));
        }
    }

    private IEnumerable<PlaceEntry> EntriesBetween(long from, long to, int count)
    {
        for (
            var index = IndexBehind(from, count);
            index < count && EntryAt(index) is var entry && entry.Position < to;
            index++
        )
        {
            yield return entry;
        }
    }

    // The first entry that ends behind a position.
    private int IndexBehind(long position, int count)
    {
        var low = 0;
        if (
            _lastRead is var last
            && last < count
            && PlaceEntry.Read(_places!, last) is { } guess
            && guess.Position <= position
            && position <= guess.End
        )
        {
            return position < guess.End ? last : last + 1;
        }

        while (low < count)
        {
            var middle = (low + count) >>> 1;
            (low, count) = EntryAt(middle).End <= position ? (middle + 1, count) : (low, middle);
        }

        return low;
    }

    private PlaceEntry EntryAt(int index) =>
        PlaceEntry.Read(_places!, index)
        ?? (
            index >= Volatile.Read(ref _count)
                ? throw new Records.RecordsGoneException($"{_path} was cut off.")
                : throw new DamagedLogException(
                    Path.ChangeExtension(_path, LogFileNames.Places),
                    (long)index * PlaceEntry.Size
                )
        );
}
