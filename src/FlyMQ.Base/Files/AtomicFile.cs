namespace FlyMQ.Base.Files;

/// <summary>Small files that are replaced whole: written beside, flushed, renamed.</summary>
public static class AtomicFile
{
    private const string Suffix = ".tmp";

    /// <summary>Durable when it returns; a crash leaves the old content or the new.</summary>
    public static void Write(IFiles files, string path, ReadOnlySpan<byte> bytes)
    {
        Replace(files, path, bytes);
        files.SyncFolder(Path.GetDirectoryName(path)!);
    }

    /// <summary>The same, durable once the caller has synced the folder.</summary>
    public static void Replace(IFiles files, string path, ReadOnlySpan<byte> bytes)
    {
        try
        {
            WriteBeside(files, path, bytes, flush: true);
            TakePlace(files, path);
        }
        catch (StorageFullException)
        {
            // Others need the room of the half-written file.
            files.Delete(path + Suffix);
            throw;
        }
    }

    /// <summary>Writes a file that only its owner can read. Durable when it returns.</summary>
    public static void WritePrivate(IFiles files, string path, ReadOnlySpan<byte> bytes)
    {
        WriteBeside(files, path, bytes, flush: true, FileOpenMode.CreateNewPrivate);
        TakePlace(files, path);
        files.SyncFolder(Path.GetDirectoryName(path)!);
    }

    /// <summary>The first half of <see cref="Replace"/>, for callers who flush many files at once before they go on with <see cref="TakePlace"/>.</summary>
    public static void WriteBeside(IFiles files, string path, ReadOnlySpan<byte> bytes, bool flush) =>
        WriteBeside(files, path, bytes, flush, FileOpenMode.CreateNew);

    private static void WriteBeside(IFiles files, string path, ReadOnlySpan<byte> bytes, bool flush, FileOpenMode mode)
    {
        var beside = path + Suffix;
        files.Delete(beside);
        using var file = files.Open(beside, mode);
        file.Write(bytes, 0);
        if (flush)
        {
            file.Flush();
        }
    }

    /// <summary>The second half: the flushed file takes the place of the old one.</summary>
    public static void TakePlace(IFiles files, string path) => files.Rename(path + Suffix, path);

    /// <inheritdoc cref="Read" path="/param"/>
    /// <returns>Null when the disk cannot read the file.</returns>
    /// <exception cref="StorageShortageException">No file can be opened now.</exception>
    public static byte[]? TryRead(IFiles files, string path, bool dropsCache = false)
    {
        try
        {
            return Read(files, path, dropsCache);
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            return null;
        }
    }

    /// <param name="files">The file system.</param>
    /// <param name="path">The file.</param>
    /// <param name="dropsCache">Drops the file's clean pages first. After a failed flush, they may show bytes that the disk lacks.</param>
    /// <exception cref="IOException">There is none, or it cannot be read.</exception>
    public static byte[] Read(IFiles files, string path, bool dropsCache = false)
    {
        using var file = files.Open(path, FileOpenMode.Read);
        if (dropsCache)
        {
            file.DropFromCache(0, 0);
        }

        var bytes = new byte[file.Length];
        var read = file.Read(bytes, 0);
        return read == bytes.Length ? bytes : bytes[..read];
    }
}
