#pragma warning disable RS0030 // The seam is the one place that touches the system.
using FlyMQ.Base.Files;
using FlyMQ.Base.Platforms;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Portable;

/// <summary>Files through plain .NET, which cannot flush a folder. So a power loss may undo changes of names.</summary>
/// <param name="changing">Told each path just before the system is asked to rename, replace or delete it.</param>
internal sealed class PortableFiles(Action<string>? changing = null) : ISystemFiles
{
    private readonly OpenFiles _open = new(changing);

    public IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
    {
        var access = mode == FileOpenMode.Read ? FileAccess.Read : FileAccess.ReadWrite;
        var options = hint == FileAccessHint.Buffered ? FileOptions.None : FileOptions.WriteThrough;
        var creation = mode switch
        {
            FileOpenMode.CreateNew => FileMode.CreateNew,
            FileOpenMode.OpenOrCreate => FileMode.OpenOrCreate,
            _ => FileMode.Open,
        };
        try
        {
            if (mode == FileOpenMode.CreateNewPrivate)
            {
                FileErrors.Guard(path, () => FileRights.CreatePrivate(path).Dispose());
            }

            return FileErrors.Guard(path, () => _open.Open(Full(path), creation, access, options));
        }
        catch (DirectoryNotFoundException e)
        {
            throw new FileNotFoundException(e.Message, path, e);
        }
    }

    public bool FileExists(string path) => File.Exists(path);

    public bool FolderExists(string path) => Directory.Exists(path);

    public void CreateFolder(string path)
    {
        // .NET gives its rights only to the last folder.
        if (Path.GetDirectoryName(Full(path)) is { } parent && !Directory.Exists(parent))
        {
            CreateFolder(parent);
        }

        CreateFolderUnsynced(path);
    }

    public void CreateFolderUnsynced(string path) =>
        FileErrors.Guard(path, () => FileRights.CreateFolder(path, OsFiles.ClosedToOthers));

    public void Rename(string from, string to) => FileErrors.Guard(to, () => _open.Rename(Full(from), Full(to)));

    public void RenameFolder(string from, string to) =>
        FileErrors.Guard(to, () => _open.RenameFolder(Full(from), Full(to)));

    public void Delete(string path) => DeleteIfThere(path, _open.Delete);

    public void DeleteFolder(string path) => DeleteIfThere(path, _open.DeleteFolder);

    public IReadOnlyList<FolderEntry> List(string path) => FileErrors.Guard(path, () =>
        {
            List<FolderEntry> entries = [];
            foreach (var entry in new DirectoryInfo(path).GetFileSystemInfos())
            {
                // The length in a folder of Windows lags behind while the file is open.
                entry.Refresh();
                if (OpenFiles.IsDeleted(entry.Name))
                {
                    _open.Sweep(entry.FullName);
                }
                else if (entry.Exists)
                {
                    entries.Add(new FolderEntry(entry.Name, entry is DirectoryInfo, (entry as FileInfo)?.Length ?? 0));
                }
            }

            entries.Sort((a, b) => string.CompareOrdinal(a.Name, b.Name));
            return entries;
        });

    public void SyncFolder(string path) => Require(path);

    public void SyncAll(string path)
    {
        Require(path);
        FileErrors.Guard(path, _open.FlushAll);
    }

    // The drive on Windows. Elsewhere all paths count as one file system, which holds for SyncAll.
    public ulong FileSystemOf(string path) =>
        (uint)StringComparer.OrdinalIgnoreCase.GetHashCode(Path.GetPathRoot(Require(path))!);

    public long FreeBytes(string path) => SpaceOf(path).FreeBytes;

    public long FreeInodes(string path) => long.MaxValue;

    public DiskSpace SpaceOf(string path)
    {
        try
        {
            var drive = new DriveInfo(Require(path));
            return FileErrors.Guard(path, () => new DiskSpace(drive.TotalSize, drive.AvailableFreeSpace));
        }
        catch (ArgumentException e)
        {
            throw new IOException($"{path} is on no drive. Give its network share a drive letter.", e);
        }
    }

    public IDisposable? TryLock(string path)
    {
        try
        {
            return FileErrors.Guard(path, () =>
                File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None)
            );
        }
        catch (IOException e) when (SystemErrors.IsHeldByAnother(e))
        {
            return null;
        }
    }

    // The lock holds if it keeps a second handle out.
    public bool TryConfirmLock(SafeFileHandle file, string path)
    {
        using var second = TryLock(path);
        return second is null
            ? true
            : throw new IOException(
                $"The file system has no locks for {path}, or DOTNET_SYSTEM_IO_DISABLEFILELOCKING switches them off"
            );
    }

    public void GiveToGroup(string path, string group) =>
        throw new IOException("Only Linux, without the portable mode, can give a folder to a group");

    // The machine's folders are those of Linux.
    // .NET can neither read nor set a file's owner.
    public void GiveToFolderOwner(string path) { }

    public bool IsDenied(string folder) => true;

    private static string Full(string path) => Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));

    private static string Require(string path) =>
        Path.Exists(path) ? Full(path) : throw new FileNotFoundException($"{path}: no such file or folder", path);

    private static void DeleteIfThere(string path, Action<string> delete)
    {
        try
        {
            FileErrors.Guard(path, () => delete(Full(path)));
        }
        catch (DirectoryNotFoundException)
        {
            // It is gone already.
        }
    }
}
