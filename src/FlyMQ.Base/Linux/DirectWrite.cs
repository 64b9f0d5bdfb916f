#pragma warning disable RS0030 // This is the one place of the storage that touches the file system; everything else goes through IFiles.
using FlyMQ.Base.Buffers;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Linux;

/// <summary>
/// One gathering write past the page cache. O_DIRECT takes whole pages from aligned memory, so the bytes are copied into one buffer that each writing thread keeps. The parts of a page at both ends go
/// through the cache.
/// </summary>
internal struct DirectWrite(IReadOnlyList<ReadOnlyMemory<byte>> sources)
{
    /// <summary>The used part of the buffer. It fits into a processor's second-level cache, and other writes wait for no more than it.</summary>
    private const int BufferBytes = 1 << 20;

    private static readonly int PageBytes = Environment.SystemPageSize;

    [ThreadStatic]
    private static HugePage? _buffer;

    // The source that is copied next, and the number of its bytes that are copied.
    private int _source;
    private int _copied;

    /// <returns>False if the file system has no O_DIRECT, or the process has no handle or no memory left. Then some of the bytes may be written.</returns>
    /// <exception cref="IOException"/>
    public bool TryWrite(SafeFileHandle file, long position)
    {
        try
        {
            _buffer ??= new HugePage();
        }
        catch (OutOfMemoryException)
        {
            return false;
        }

        using var direct = LibC.TryOpenDirect(file);
        if (direct is null)
        {
            return false;
        }

        var end = position + sources.Sum(static source => (long)source.Length);
        var pagesBegin = Math.Min(end, (position + PageBytes - 1) & -PageBytes);
        var pagesEnd = Math.Max(pagesBegin, end & -PageBytes);
        try
        {
            Write(file, position, pagesBegin);
            Write(direct, pagesBegin, pagesEnd);
            Write(file, pagesEnd, end);
            return true;
        }
        catch (IOException e) when ((e.HResult & 0xFFFF) == LibC.InvalidArgument)
        {
            // The disk's blocks are larger than a page.
            return false;
        }
    }

    private void Write(SafeFileHandle handle, long position, long end)
    {
        while (position < end)
        {
            // Pieces end at whole MiB of the file. Disks work in units larger than a page, and are slower when each write splits one.
            var piece = _buffer!.Span[..(int)Math.Min(BufferBytes - (position % BufferBytes), end - position)];
            Fill(piece);
            RandomAccess.Write(handle, piece, position);
            position += piece.Length;
        }
    }

    private void Fill(Span<byte> piece)
    {
        while (!piece.IsEmpty)
        {
            var left = sources[_source].Span[_copied..];
            var count = Math.Min(left.Length, piece.Length);
            left[..count].CopyTo(piece);
            piece = piece[count..];
            (_source, _copied) = count == left.Length ? (_source + 1, 0) : (_source, _copied + count);
        }
    }
}
