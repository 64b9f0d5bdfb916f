namespace FlyMQ.Files;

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

    /// <returns>Null when the disk cannot read the file.</returns>
    /// <exception cref="StorageShortageException">No file can be opened now.</exception>
    public static byte[]? TryRead(IFiles files, string path)
    {
        try
        {
            return Read(files, path);
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            return null;
        }
    }

    /// <exception cref="IOException">There is none, or it cannot be read.</exception>
    public static byte[] Read(IFiles files, string path)
    {
        using var file = files.Open(path, FileOpenMode.Read);
        var bytes = new byte[file.Length];
        var read = file.Read(bytes, 0);
        return read == bytes.Length ? bytes : bytes[..read];
    }
}
