using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Files;

/// <summary>The operating system's files: through Linux's own calls, or elsewhere through plain .NET.</summary>
public sealed class OsFiles : IFiles
{
    /// <summary>The rights of new folders (0750). They guard the files, so that a group can be given a folder with all that is ever in it.</summary>
    public const UnixFileMode ClosedToOthers = (UnixFileMode)0b111_101_000;

    public static readonly OsFiles Instance = new();

    private OsFiles() { }

    public IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
        Platform.Files.Open(path, mode, hint);

    public bool FileExists(string path) => Platform.Files.FileExists(path);

    public bool FolderExists(string path) => Platform.Files.FolderExists(path);

    public void CreateFolder(string path) => Platform.Files.CreateFolder(path);

    public void CreateFolderUnsynced(string path) => Platform.Files.CreateFolderUnsynced(path);

    public void Rename(string from, string to) => Platform.Files.Rename(from, to);

    public void RenameFolder(string from, string to) => Platform.Files.RenameFolder(from, to);

    public void Delete(string path) => Platform.Files.Delete(path);

    public void DeleteFolder(string path) => Platform.Files.DeleteFolder(path);

    public IReadOnlyList<FolderEntry> List(string path) => Platform.Files.List(path);

    public void SyncFolder(string path) => Platform.Files.SyncFolder(path);

    public void SyncAll(string path) => Platform.Files.SyncAll(path);

    public ulong FileSystemOf(string path) => Platform.Files.FileSystemOf(path);

    public bool CanFreeRanges(string path) => Platform.Files.CanFreeRanges(path);

    bool IFiles.SparesSentBytes => Platform.Files.SparesSentBytes;

    public long FreeBytes(string path) => Platform.Files.FreeBytes(path);

    public long FreeInodes(string path) => Platform.Files.FreeInodes(path);

    public IDisposable? TryLock(string path) => Platform.Files.TryLock(path);
}
