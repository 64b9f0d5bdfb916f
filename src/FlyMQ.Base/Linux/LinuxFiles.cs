#pragma warning disable RS0030 // This is the one place of the storage that touches the file system; everything else goes through IFiles.
using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Base.Platforms;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Linux;

/// <summary>The files of Linux.</summary>
internal sealed class LinuxFiles : ISystemFiles
{
    public IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
    {
        var access = mode == FileOpenMode.Read ? LibC.ReadOnly : LibC.ReadWrite;
        var create = mode switch
        {
            FileOpenMode.CreateNew or FileOpenMode.CreateNewPrivate => LibC.Create | LibC.Exclusive,
            FileOpenMode.OpenOrCreate => LibC.Create,
            _ => 0,
        };
        var sync = hint switch
        {
            FileAccessHint.DataSync => LibC.DataSync,
            FileAccessHint.DirectDataSync => LibC.DataSync | LibC.Direct,
            _ => 0,
        };
        var rights = mode == FileOpenMode.CreateNewPrivate ? 0b110_000_000 : 0b110_100_100;
        var descriptor = LibC.Open(path, access | create | sync | LibC.CloseOnExec, rights);
        if (descriptor < 0 && hint == FileAccessHint.DirectDataSync && LibC.LastError == LibC.InvalidArgument)
        {
            // The file system has no O_DIRECT. The failed call may have created the file already.
            descriptor = LibC.Open(path, access | (create & ~LibC.Exclusive) | LibC.DataSync | LibC.CloseOnExec, rights);
        }

        return new LinuxFile(path, Opened(descriptor, path, mayBeNew: create != 0));
    }

    private static SafeFileHandle Opened(int descriptor, string path, bool mayBeNew)
    {
        var handle = descriptor >= 0 ? new SafeFileHandle(descriptor, ownsHandle: true) : throw LibC.Failure("open", path);
        try
        {
            if (mayBeNew)
            {
                FolderOwner.Give(path);
            }

            return handle;
        }
        catch
        {
            handle.Dispose();
            throw;
        }
    }

    bool IFiles.SparesSentBytes => CachedPages.AreVisible;

    public bool FileExists(string path) => File.Exists(path);

    public bool FolderExists(string path) => Directory.Exists(path);

    public void CreateFolder(string path)
    {
        if (Directory.Exists(path))
        {
            return;
        }

        var parent = Path.GetDirectoryName(Path.GetFullPath(path));
        if (parent is not null)
        {
            CreateFolder(parent);
        }

        CreateFolderUnsynced(path);
        if (parent is not null)
        {
            SyncFolder(parent);
        }
    }

    public void CreateFolderUnsynced(string path)
    {
        Guard(() => FileRights.CreateFolder(path, OsFiles.ClosedToOthers), path);
        FolderOwner.Give(path);
    }

    public void Rename(string from, string to) => Guard(() => File.Move(from, to, overwrite: true), to);

    public void RenameFolder(string from, string to) => Guard(() => Directory.Move(from, to), to);

    public void Delete(string path)
    {
        try
        {
            Guard(() => File.Delete(path), path);
        }
        catch (DirectoryNotFoundException)
        {
        }
    }

    public void DeleteFolder(string path)
    {
        try
        {
            Guard(() => Directory.Delete(path, recursive: true), path);
        }
        catch (DirectoryNotFoundException)
        {
        }
    }

    public IReadOnlyList<FolderEntry> List(string path)
    {
        var entries = new List<FolderEntry>();
        Guard(() =>
        {
            foreach (var entry in new DirectoryInfo(path).EnumerateFileSystemInfos())
            {
                entries.Add(entry is FileInfo file ? new FolderEntry(file.Name, IsFolder: false, file.Length) : new FolderEntry(entry.Name, IsFolder: true, 0));
            }
        }, path);
        entries.Sort((a, b) => string.CompareOrdinal(a.Name, b.Name));
        return entries;
    }

    public void SyncFolder(string path) => Sync(path, LibC.Fsync, "fsync");

    public void SyncAll(string path) => Sync(path, LibC.Syncfs, "syncfs");

    // .NET cannot open a folder for flushing.
    private static void Sync(string path, Func<int, int> call, string name)
    {
        var descriptor = LibC.Open(path, LibC.ReadOnly | LibC.Folder | LibC.CloseOnExec, 0);
        if (descriptor < 0)
        {
            throw LibC.Failure("open", path);
        }

        using var handle = new SafeFileHandle(descriptor, ownsHandle: true);
        if (call(descriptor) != 0)
        {
            throw LibC.Failure(name, path);
        }
    }

    public ulong FileSystemOf(string path) => LibC.IdentityOf(path)?.Device ?? throw new DirectoryNotFoundException($"statx {path}: no such file or folder");

    public bool CanFreeRanges(string path) => LibC.IsOnExt4OrXfs(path) && PunchProbe.WorksIn(path);

    public long FreeBytes(string path) => SpaceOf(path).FreeBytes;

    public DiskSpace SpaceOf(string path) => SpaceOf(LibC.FileSystemOf(path));

    // Blocks count in f_frsize. .NET's DriveInfo multiplies them by f_bsize, the preferred size of a transfer, which is 256 times as much on virtiofs.
    internal static DiskSpace SpaceOf(in LibC.FileSystem found)
    {
        UInt128 unit = found.FragmentBytes > 0 ? found.FragmentBytes : found.TransferBytes;
        return new(long.CreateSaturating(found.Blocks * unit), long.CreateSaturating(found.AvailableBlocks * unit));
    }

    public void GiveToGroup(string path, string group) => UserGroups.Give(path, group);

    public void GiveToFolderOwner(string path) => FolderOwner.Give(path);

    // A disk that is full, failing or read-only does not count.
    public bool IsDenied(string folder) =>
        !Environment.IsPrivilegedProcess
        && LibC.WriteErrorOf(folder) switch
        {
            LibC.AccessDenied => true,
            LibC.NotFound => LibC.WriteErrorOf(Path.GetDirectoryName(folder)!) != 0,
            _ => false,
        };

    public long FreeInodes(string path) => LibC.FreeInodes(path);

    public IDisposable? TryLock(string path)
    {
        var descriptor = LibC.Open(path, LibC.ReadWrite | LibC.Create | LibC.CloseOnExec, 0b110_100_100);
        var handle = Opened(descriptor, path, mayBeNew: true);
        var isLocked = false;
        try
        {
            isLocked = TryConfirmLock(handle, path);
            return isLocked ? handle : null;
        }
        finally
        {
            if (!isLocked)
            {
                handle.Dispose();
            }
        }
    }

    public bool TryConfirmLock(SafeFileHandle file, string path) =>
        LibC.Flock(file, LibC.LockExclusive | LibC.LockNonBlocking) == 0 || (LibC.LastError == LibC.WouldBlock ? false : throw LibC.Failure("flock", path));

    private static void Guard(Action action, string path)
    {
        try
        {
            action();
        }
        catch (IOException e) when ((e.HResult & 0xFFFF) is LibC.NoSpace or LibC.QuotaExceeded)
        {
            throw new StorageFullException(string.Create(CultureInfo.InvariantCulture, $"No room for {path}."), e);
        }
        catch (IOException e) when ((e.HResult & 0xFFFF) is LibC.ProcessFileLimit or LibC.SystemFileLimit)
        {
            throw LibC.TooManyOpenFiles(e.HResult & 0xFFFF, $"Cannot open {path}", e);
        }
        catch (UnauthorizedAccessException e)
        {
            // Not an IOException in .NET, but callers handle it like any other error of a file.
            throw new IOException(e.Message, e);
        }
    }
}
