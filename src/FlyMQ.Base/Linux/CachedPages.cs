using System.Runtime.InteropServices;

namespace FlyMQ.Base.Linux;

/// <summary>
/// Finds out whether a socket may still have to send a range of a file. It refers to the page cache, and a hole zeroes
/// its part of a group of pages (folio) in place. Pages that anything refers to refuse to leave the cache.
/// </summary>
internal sealed class CachedPages : IDisposable
{
    private const int Shared = 1;

    private static readonly long PageBytes = Environment.SystemPageSize;

    /// <summary>The largest folio is what one page table maps.</summary>
    private static readonly long FolioBytes = PageBytes * (PageBytes / sizeof(long));

    private readonly SafeHandle _file;
    private readonly string _path;
    private readonly nint _address;
    private readonly nuint _length;

    /// <exception cref="IOException"/>
    public CachedPages(SafeHandle file, string path, long length)
    {
        (_file, _path, _length) = (file, path, (nuint)length);
        // Without any access, so no error of the disk can end the process.
        _address = LibC.Map(0, _length, protection: 0, Shared, (int)file.DangerousGetHandle(), 0);
        if (_address == -1)
        {
            throw LibC.Failure("mmap", path);
        }
    }

    /// <summary>False where a seccomp filter forbids the question, as systemd's <c>@system-service</c> does.</summary>
    public static bool AreVisible { get; } = Probe();

    /// <returns>False if some page of the range stays in the cache.</returns>
    public bool TryDrop(long position, long length)
    {
        // A damaged file may be shorter than its places say.
        length = Math.Min(length, (long)_length - position);
        if (length <= 0 || !HasAny(position, length))
        {
            return true;
        }

        // Linux keeps a folio that reaches beyond the range.
        var (first, end) = (position & -FolioBytes, (position + length + FolioBytes - 1) & -FolioBytes);
        _ = LibC.Advise(_file, first, end - first, LibC.NotNeeded);
        return !HasAny(position, length);
    }

    public void Dispose() => _ = LibC.Unmap(_address, _length);

    private static bool Probe()
    {
        var page = LibC.Map(0, (nuint)PageBytes, protection: 0, LibC.PrivateMemory, -1, 0);
        Span<byte> state = [1];
        var isVisible = page != -1 && LibC.PagesInCache(page, (nuint)PageBytes, state) == 0 && (state[0] & 1) == 0;
        _ = page == -1 ? 0 : LibC.Unmap(page, (nuint)PageBytes);
        return isVisible;
    }

    private bool HasAny(long position, long length)
    {
        var first = position & -PageBytes;
        var states = new byte[(position + length - first + PageBytes - 1) / PageBytes];
        return LibC.PagesInCache(_address + (nint)first, (nuint)(position + length - first), states) == 0
            ? Array.Exists(states, state => (state & 1) != 0)
            : throw LibC.Failure("mincore", _path);
    }
}
