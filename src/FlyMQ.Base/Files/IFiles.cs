namespace FlyMQ.Base.Files;

/// <summary>
/// The only way to a file system. Calls block: they belong on threads of their own (journal, settler), never on a connection's. Creating, renaming
/// and deleting are durable only after <see cref="SyncFolder"/>. Safe to call from any thread.
/// </summary>
/// <remarks>
/// Errors are <see cref="IOException"/>s; a full disk is a <see cref="StorageFullException"/>, no handle left a
/// <see cref="TooManyOpenFilesException"/>. Nothing is retried here.
/// </remarks>
public interface IFiles
{
    IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered);

    bool FileExists(string path);

    bool FolderExists(string path);

    /// <summary>Also the parents that are missing; each new folder's parent is synced.</summary>
    void CreateFolder(string path);

    /// <summary>A folder whose parent exists, durable after <see cref="SyncAll"/>; one that is there is fine.</summary>
    void CreateFolderUnsynced(string path);

    /// <summary>Replaces <paramref name="to"/> when it exists.</summary>
    void Rename(string from, string to);

    void RenameFolder(string from, string to);

    /// <summary>A file that is not there is fine.</summary>
    void Delete(string path);

    /// <summary>With everything in it; a folder that is not there is fine.</summary>
    void DeleteFolder(string path);

    /// <summary>Names, without the path, of the files and folders in a folder, in ordinal order.</summary>
    IReadOnlyList<FolderEntry> List(string path);

    void SyncFolder(string path);

    /// <summary>
    /// Brings everything that was written to the file system of <paramref name="path"/> to stable storage: files, names, folders. One call is worth hundreds of
    /// flushes, and waits for what others wrote too.
    /// </summary>
    /// <exception cref="IOException">Something could not be written. It may be a file of another program.</exception>
    void SyncAll(string path);

    /// <summary>A number for the file system that holds <paramref name="path"/>. One <see cref="SyncAll"/> serves all paths with the same number.</summary>
    ulong FileSystemOf(string path);

    /// <summary>True if files on the file system of <paramref name="path"/> have holes that take no room, and <see cref="IFile.TryFreeRanges"/> works there.</summary>
    bool CanFreeRanges(string path) => false;

    /// <summary>True if <see cref="IFile.TryFreeRanges"/> spares the bytes that <see cref="IFile.SendTo"/> has left in a socket.</summary>
    public bool SparesSentBytes => false;

    /// <summary>Bytes that may still be written to the file system that holds <paramref name="path"/>.</summary>
    long FreeBytes(string path);

    /// <summary>Files and folders that may still be made there. <see cref="long.MaxValue"/> if the file system has no fixed number of inodes.</summary>
    long FreeInodes(string path);

    /// <summary>Takes the exclusive lock of a folder, until disposed or the process ends.</summary>
    /// <returns>Null when another process holds it.</returns>
    IDisposable? TryLock(string path);
}

/// <summary>An entry of <see cref="IFiles.List"/>.</summary>
public readonly record struct FolderEntry(string Name, bool IsFolder, long Length);

public enum FileOpenMode
{
    /// <summary>Fails when there is none.</summary>
    Existing,

    /// <summary>Fails when there is one.</summary>
    CreateNew,

    /// <summary>The same, and only the owner can read the file.</summary>
    CreateNewPrivate,

    /// <summary>Never truncates: truncating makes ext4 start write-back at close.</summary>
    OpenOrCreate,

    /// <summary>For reading alone.</summary>
    Read,
}

public enum FileAccessHint
{
    Buffered,

    /// <summary>Every write is on stable storage when it returns (O_DSYNC).</summary>
    DataSync,

    /// <summary>
    /// <see cref="DataSync"/> past the page cache (O_DIRECT): positions, lengths and memory are multiples of 4096. Falls back to
    /// <see cref="DataSync"/> on a file system that has no O_DIRECT.
    /// </summary>
    DirectDataSync,
}
