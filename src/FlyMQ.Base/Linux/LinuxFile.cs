#pragma warning disable RS0030 // This is the one place of the storage that touches the file system; everything else goes through IFiles.
using System.Runtime.InteropServices;
using FlyMQ.Base.Files;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Linux;

internal sealed class LinuxFile(string path, SafeFileHandle handle) : IFile
{
    private const long PageBytes = 4096;

    private bool? _reportsToSync;
    private bool? _isOnXfs;

    public long Length => RandomAccess.GetLength(handle);

    public long LastWriteMs => new DateTimeOffset(File.GetLastWriteTimeUtc(handle)).ToUnixTimeMilliseconds();

    public int Read(Span<byte> destination, long position)
    {
        var total = 0;
        while (total < destination.Length)
        {
            var read = RandomAccess.Read(handle, destination[total..], position + total);
            if (read == 0)
            {
                break;
            }

            total += read;
        }

        return total;
    }

    public int? TryReadDirect(Span<byte> pages, long position)
    {
        using var direct = LibC.TryOpenDirect(handle);
        try
        {
            return direct is null ? null : RandomAccess.Read(direct, pages, position);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    public int SendTo(SafeHandle socket, long position, int count)
    {
        try
        {
            return (int)Math.Max(0, LibC.SendFile(socket, handle, ref position, count));
        }
        catch (ObjectDisposedException) when (socket.IsClosed)
        {
            // As after any other error, the caller sends a copy, and learns from that send that its client has gone.
            return 0;
        }
    }

    public void Write(ReadOnlySpan<byte> source, long position)
    {
        try
        {
            RandomAccess.Write(handle, source, position);
        }
        catch (IOException e) when (IsFull(e))
        {
            throw new StorageFullException($"No room for {source.Length} bytes in {path}.", e);
        }
        catch (IOException e) when (EndsDirect(e))
        {
            Write(source, position);
        }
    }

    public void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
    {
        try
        {
            RandomAccess.Write(handle, sources, position);
        }
        catch (IOException e) when (EndsDirect(e))
        {
            Write(sources, position);
        }
        catch (IOException e) when (IsFull(e))
        {
            throw NoRoom(e);
        }
    }

    public bool TryWriteDirect(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
    {
        try
        {
            return new DirectWrite(sources).TryWrite(handle, position);
        }
        catch (IOException e) when (IsFull(e))
        {
            throw NoRoom(e);
        }
    }

    // Only advice: the pages stay if it fails.
    public void DropFromCache(long position, long length) => _ = LibC.Advise(handle, position, length, LibC.NotNeeded);

    public void ReadAhead(long position, long length) => _ = LibC.Advise(handle, position, length, LibC.WillNeed);

    public void StartWriteBack(long position, long length) => _ = TrySyncRange(position, length, LibC.StartWriting);

    public void AwaitWriteBack(long position, long length) => _ = TrySyncRange(position, length, LibC.AwaitWriting);

    public void Flush()
    {
        if (LibC.Fdatasync(handle) != 0)
        {
            throw LibC.Failure("fdatasync", path);
        }
    }

    public void ConfirmSync(string synced)
    {
        _reportsToSync ??= LibC.KeepsWriteErrors(handle) && LibC.IdentityOf(handle, path).IsBeside(LibC.IdentityOf(synced));
        // The range does not matter: SyncAll has waited for all of the file, and any error of it counts.
        if (_reportsToSync == false || !TrySyncRange(0, 1, LibC.AwaitWriting))
        {
            Flush();
        }
    }

    public void Truncate(long length)
    {
        try
        {
            RandomAccess.SetLength(handle, length);
        }
        catch (IOException e) when (IsFull(e))
        {
            // A cut zeroes the rest of its block, which needs a new one if another file shares it.
            throw new StorageFullException($"No room to cut {path}.", e);
        }
    }

    public void AppendHole(long position, long length)
    {
        Truncate(position + length);
        // XFS allocates ahead of a growing file, and keeps what the end has passed. A failure costs only that room.
        if ((_isOnXfs ??= LibC.IsOnXfs(handle)) && PageAbove(position + length) - PageAbove(position) is > 0 and var bytes)
        {
            _ = LibC.Fallocate(handle, LibC.PunchHole | LibC.KeepSize, PageAbove(position), bytes);
        }
    }

    public bool HasOtherHandles() => LibC.HasOtherHandles(handle);

    public FilePlace PlaceOf(string path)
    {
        var own = LibC.IdentityOf(handle, path);
        return own == LibC.IdentityOf(path) ? FilePlace.Here : own.Names > 0 ? FilePlace.Moved : FilePlace.Deleted;
    }

    public bool IsLastReference() => LibC.IdentityOf(handle, path).Names == 0 && LibC.IsOnlyHandle(handle);

    public bool TryFreeRanges(IEnumerable<(long Position, long Length)> ranges)
    {
        if (LibC.IdentityOf(handle, path).Names > 1 || !LibC.IsOnlyHandle(handle))
        {
            return LibC.IsLeaseForbidden(handle) ? throw new IOException($"{path} belongs to another user, so its room comes back only with its last batch. Give it to the broker's user with chown.") : false;
        }

        using var cached = CachedPages.AreVisible && Length > 0 ? new CachedPages(handle, path, Length) : null;
        var isWhole = true;
        // All are dropped from the cache first. An overwritten part of a page is dirty, and would hold its neighbours there.
        List<(long Position, long Length)> due = [];
        foreach (var range in ranges.Select(range => StillToFree(range.Position, range.Position + range.Length)).Where(range => range.Length > 0))
        {
            if (cached?.TryDrop(range.Position, range.Length) == false)
            {
                isWhole = false;
            }
            else
            {
                due.Add(range);
            }
        }

        foreach (var (position, length) in due)
        {
            // A part of a page needs room if another file shares it, and then the whole pages have to make some.
            if (!TryPunch(position, position + length))
            {
                isWhole = false;
                _ = TryPunch(PageAbove(position), (position + length) & -PageBytes);
            }
        }

        return isWhole;
    }

    public void Preallocate(long length)
    {
        // Keeps the length; a file system that cannot is no reason to fail.
        _ = LibC.Fallocate(handle, LibC.KeepSize, 0, length);
    }

    public void Dispose() => handle.Dispose();

    private static long PageAbove(long position) => (position + PageBytes - 1) & -PageBytes;

    // A hole that is there already costs no write. After the last data there may be room that was only reserved.
    private (long Position, long Length) StillToFree(long position, long end)
    {
        var (first, last) = (PageAbove(position), end & -PageBytes);
        return first >= last ? (position, end - position) : LibC.Seek(handle, first, LibC.SeekData) switch
        {
            < 0 => (first, last - first),
            var data when data < last => (position, end - position),
            _ => (position, 0),
        };
    }

    private bool TryPunch(long position, long end) =>
        end <= position || LibC.Fallocate(handle, LibC.PunchHole | LibC.KeepSize, position, end - position) == 0
            || (LibC.LastError is LibC.NoSpace or LibC.QuotaExceeded ? false : throw LibC.Failure("fallocate", path));

    private StorageFullException NoRoom(IOException cause) => new($"No room for more in {path}.", cause);

    // False where the system lacks the call (WSL1), or one of its flags (gVisor), or the file system does, or a seccomp filter forbids it. Nothing is lost then, and a flush does the work.
    private bool TrySyncRange(long position, long length, uint flags)
        => LibC.SyncFileRange(handle, position, length, flags) == 0
            || (LibC.LastError is LibC.NotImplemented or LibC.NotPermitted or LibC.InvalidArgument or LibC.NotSeekable ? false : throw LibC.Failure("sync_file_range", path));

    // Some file systems accept O_DIRECT at open and refuse the write, as do disks with blocks larger than a page. The file then goes through the page cache, and is as durable.
    private bool EndsDirect(IOException e) => (e.HResult & 0xFFFF) == LibC.InvalidArgument && LibC.TryEndDirect(handle);

    private static bool IsFull(IOException e) => (e.HResult & 0xFFFF) is LibC.NoSpace or LibC.QuotaExceeded;
}
