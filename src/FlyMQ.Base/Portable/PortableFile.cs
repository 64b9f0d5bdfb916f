#pragma warning disable RS0030 // The seam is the one place that touches the system.
using FlyMQ.Base.Files;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Portable;

/// <summary>An open file whose handle <see cref="OpenFiles"/> can close for a moment, to rename the file.</summary>
internal sealed class PortableFile : IFile
{
    private const FileShare WithAll = FileShare.ReadWrite | FileShare.Delete;

    private readonly OpenFiles _owner;
    private readonly FileAccess _access;
    private readonly FileOptions _options;

    // Calls share it, so only a rename waits for them. Never disposed, because calls may come after Dispose.
    private readonly ReaderWriterLockSlim _calls = new();
    private SafeFileHandle _handle;
    private IOException? _notReopened;
    private bool _isUnflushed;

    public PortableFile(OpenFiles owner, string path, FileMode mode, FileAccess access, FileOptions options)
    {
        (_owner, Path, _access, _options) = (owner, path, access, options);
        _handle = File.OpenHandle(path, mode, access, WithAll, options);
    }

    private delegate T Call<T, TState>(SafeFileHandle handle, TState state, long position)
        where TState : allows ref struct;

    /// <summary>The full path, after all renames by this process.</summary>
    public string Path { get; private set; }

    public long Length => Use(RandomAccess.GetLength);

    public long LastWriteMs => new DateTimeOffset(Use(File.GetLastWriteTimeUtc)).ToUnixTimeMilliseconds();

    /// <summary>Flushes a file through a handle of its own. Windows flushes only through one that may write.</summary>
    public static void Flush(string path)
    {
        using var handle = File.OpenHandle(path, FileMode.Open, FileAccess.Write, WithAll);
        RandomAccess.FlushToDisk(handle);
    }

    public int Read(Span<byte> destination, long position) =>
        Use(destination, position, static (handle, destination, position) =>
        {
            var total = 0;
            while (
                total < destination.Length
                && RandomAccess.Read(handle, destination[total..], position + total) is > 0 and var read
            )
            {
                total += read;
            }

            return total;
        });

    public void Write(ReadOnlySpan<byte> source, long position)
    {
        Use(source, position, static (handle, source, position) =>
        {
            RandomAccess.Write(handle, source, position);
            return true;
        });
        _isUnflushed |= _options != FileOptions.WriteThrough;
    }

    public void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
    {
        Use(sources, position, static (handle, sources, position) =>
        {
            RandomAccess.Write(handle, sources, position);
            return true;
        });
        _isUnflushed |= _options != FileOptions.WriteThrough;
    }

    public void Truncate(long length)
    {
        Use(handle =>
        {
            RandomAccess.SetLength(handle, length);
            return true;
        });
        _isUnflushed = true;
    }

    public void Flush() =>
        Use(handle =>
        {
            _isUnflushed = false;
            if (_access == FileAccess.Read)
            {
                Flush(Path);
            }
            else
            {
                RandomAccess.FlushToDisk(handle);
            }

            return true;
        });

    public void ConfirmSync(string synced) => Flush();

    public void StartWriteBack(long position, long length) { }

    public void AwaitWriteBack(long position, long length) { }

    public void Preallocate(long length) { }

    // If another program has taken the file away, nothing tells whether it still has a name. A caller who believes it deleted loses nothing.
    public FilePlace PlaceOf(string path) =>
        Use(_ =>
            OpenFiles.IsDeleted(Path) || !IsAtItsPath() ? FilePlace.Deleted
            : Path == System.IO.Path.GetFullPath(path) ? FilePlace.Here
            : FilePlace.Moved
        );

    public void Dispose() => _owner.Close(this);

    /// <summary>True if it was written to since the last flush. The caller then owes the flush.</summary>
    public bool TakeUnflushed() => Interlocked.Exchange(ref _isUnflushed, false);

    /// <summary>Waits for the calls in progress, and closes the handle. Further calls wait for <see cref="Resume"/>.</summary>
    /// <returns>False if another program has taken the file from its path. Then it stays open.</returns>
    public bool TrySuspend()
    {
        _calls.EnterWriteLock();
        var isSuspended = false;
        try
        {
            if (_notReopened is null && IsAtItsPath())
            {
                _handle.Dispose();
                isSuspended = true;
            }

            return isSuspended;
        }
        finally
        {
            if (!isSuspended)
            {
                _calls.ExitWriteLock();
            }
        }
    }

    /// <summary>Opens the file again. If that fails, each later call reports it.</summary>
    public void Resume(string path)
    {
        try
        {
            Path = path;
            _handle = FileErrors.Guard(path, () => File.OpenHandle(path, FileMode.Open, _access, WithAll, _options));
        }
        catch (IOException e)
        {
            _notReopened = e;
        }
        finally
        {
            _calls.ExitWriteLock();
        }
    }

    /// <summary>Waits for the calls in progress, and closes the handle for good.</summary>
    public void CloseHandle()
    {
        _calls.EnterWriteLock();
        _handle.Dispose();
        _calls.ExitWriteLock();
    }

    // .NET tells no identity of a file. So the path counts as naming this one if both have the same length and time of change.
    // Somebody may be writing, so the path's values only have to lie between two looks at the handle.
    private bool IsAtItsPath()
    {
        try
        {
            using var named = File.OpenHandle(Path, FileMode.Open, FileAccess.Read, WithAll);
            var (before, other, after) = (LookAt(_handle), LookAt(named), LookAt(_handle));
            return IsBetween(before.Length, other.Length, after.Length)
                && IsBetween(before.Ticks, other.Ticks, after.Ticks);
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return false;
        }

        static (long Length, long Ticks) LookAt(SafeFileHandle file) =>
            (RandomAccess.GetLength(file), File.GetLastWriteTimeUtc(file).Ticks);

        static bool IsBetween(long a, long value, long b) => Math.Min(a, b) <= value && value <= Math.Max(a, b);
    }

    private T Use<T>(Func<SafeFileHandle, T> call) => Use(call, 0, static (handle, call, _) => call(handle));

    private T Use<T, TState>(TState state, long position, Call<T, TState> call)
        where TState : allows ref struct
    {
        _calls.EnterReadLock();
        try
        {
            return _notReopened is null
                ? call(_handle, state, position)
                : throw new IOException(
                    $"{Path} could not be opened after a rename: {_notReopened.Message}",
                    _notReopened
                );
        }
        catch (Exception e) when (FileErrors.Translate(e, Path) is { } translated)
        {
            throw translated;
        }
        finally
        {
            _calls.ExitReadLock();
        }
    }
}
