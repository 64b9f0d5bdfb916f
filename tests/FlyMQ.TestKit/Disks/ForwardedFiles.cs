using FlyMQ.Base.Files;

namespace FlyMQ.TestKit.Disks;

/// <summary>The operating system's files, for tests that have something happen when one is opened, renamed or flushed.</summary>
internal abstract class ForwardedFiles : IFiles
{
    public virtual IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) => OsFiles.Instance.Open(path, mode, hint);

    public bool FileExists(string path) => OsFiles.Instance.FileExists(path);

    public bool FolderExists(string path) => OsFiles.Instance.FolderExists(path);

    public void CreateFolder(string path) => OsFiles.Instance.CreateFolder(path);

    public void CreateFolderUnsynced(string path) => OsFiles.Instance.CreateFolderUnsynced(path);

    public virtual void Rename(string from, string to) => OsFiles.Instance.Rename(from, to);

    public virtual void RenameFolder(string from, string to) => OsFiles.Instance.RenameFolder(from, to);

    public virtual void Delete(string path) => OsFiles.Instance.Delete(path);

    public virtual void DeleteFolder(string path) => OsFiles.Instance.DeleteFolder(path);

    public virtual IReadOnlyList<FolderEntry> List(string path) => OsFiles.Instance.List(path);

    public virtual void SyncFolder(string path) => OsFiles.Instance.SyncFolder(path);

    public virtual void SyncAll(string path) => OsFiles.Instance.SyncAll(path);

    public virtual ulong FileSystemOf(string path) => OsFiles.Instance.FileSystemOf(path);

    public virtual long FreeBytes(string path) => OsFiles.Instance.FreeBytes(path);

    public long FreeInodes(string path) => OsFiles.Instance.FreeInodes(path);

    public IDisposable? TryLock(string path) => OsFiles.Instance.TryLock(path);
}
