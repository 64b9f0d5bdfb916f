using System.Buffers;
using FlyMQ.Base.Files;

namespace FlyMQ.Storage.Journal;

/// <summary>A piece of a journal file in pooled memory that moves forward. It ends before a page that the disk cannot read.</summary>
internal sealed class JournalWindow(IFile file, long length, int readAhead) : IDisposable
{
    private byte[] _buffer = ArrayPool<byte>.Shared.Rent(readAhead);
    private long _start;
    private int _count;

    /// <summary>The position of the first page that the disk cannot read, as far as the file was read. Each attempt at such a page may take the disk many seconds, so there is no second one.</summary>
    public long UnreadablePage { get; private set; } = long.MaxValue;

    /// <returns>False when the disk cannot read these bytes.</returns>
    public bool TryRead(long position, int wanted, out ReadOnlySpan<byte> bytes)
    {
        bytes = default;
        wanted = (int)Math.Min(wanted, length - position);
        if (position >= UnreadablePage + ChunkPool.PageSize)
        {
            UnreadablePage = long.MaxValue;
        }

        if (position < _start || position + wanted > _start + _count)
        {
            if (wanted > _buffer.Length)
            {
                ArrayPool<byte>.Shared.Return(_buffer);
                _buffer = ArrayPool<byte>.Shared.Rent(wanted);
            }

            Fill(position);
            if (position + wanted > UnreadablePage)
            {
                return false;
            }
        }

        var offset = (int)(position - _start);
        bytes = _buffer.AsSpan(offset, Math.Min(wanted, _count - offset));
        return true;
    }

    /// <summary>Drops the part of the file before the window from the page cache. The replay then reuses those pages, which is cheaper than taking new ones (docs/decisions/0008).</summary>
    public void DropReadPages()
    {
        // A length of 0 would mean the whole file.
        if (_start > 0)
        {
            file.DropFromCache(0, _start);
        }
    }

    public void Dispose() => ArrayPool<byte>.Shared.Return(_buffer);

    private void Fill(long position)
    {
        (_start, _count) = (position, 0);
        var end = Math.Min(position + _buffer.Length, Math.Min(length, UnreadablePage));
        if (position >= end || TryFillTo(end))
        {
            return;
        }

        // Page by page up to the one that is to blame.
        var page = position / ChunkPool.PageSize * ChunkPool.PageSize;
        while (page < end && TryFillTo(Math.Min(end, page + ChunkPool.PageSize)))
        {
            page += ChunkPool.PageSize;
        }

        UnreadablePage = page < end ? page : UnreadablePage;
    }

    // Adds what lies between the end of the window and a position.
    private bool TryFillTo(long end)
    {
        try
        {
            var from = _start + _count;
            _count += file.Read(_buffer.AsSpan(_count, (int)(end - from)), from);
            return true;
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            return false;
        }
    }
}
