using FlyMQ.Base.Files;
using FlyMQ.Tiering;

namespace FlyMQ.Hosting.Buckets;

/// <summary>Reads, writes and deletes the files of a bucket's folder. Its methods block. Any thread.</summary>
internal sealed class FolderObjects(BucketFolder folder, IFiles files)
{
    /// <summary>Below the size of the heap's large objects.</summary>
    private const int PieceBytes = 80 << 10;

    private const int CreationAttempts = 8;

    private delegate ReadOnlySpan<byte> Source(long position, int count);

    public int Get(string key, long position, Span<byte> buffer)
    {
        using var file = Open(key);
        return file.Read(buffer, position);
    }

    public void Put(string key, ReadOnlyMemory<byte> content, CancellationToken ending) =>
        Write(key, content.Length, (position, count) => content.Span.Slice((int)position, count), ending);

    // A hard link would share its damage and its time with the source.
    public void Copy(string sourceKey, string key, CancellationToken ending)
    {
        using var source = Open(sourceKey);
        var piece = new byte[PieceBytes];
        Write(
            key,
            source.Length,
            (position, count) => piece.AsSpan(0, source.Read(piece.AsSpan(0, count), position)),
            ending
        );
    }

    public void Delete(string key)
    {
        var path = folder.PathOf(key);
        var parent = Path.GetDirectoryName(path)!;
        files.Delete(path);
        try
        {
            // The sweep deletes a catalog before the objects that it names, and a crash must keep that order.
            files.SyncFolder(parent);
        }
        catch (FileNotFoundException)
        {
            // Another deletion has emptied and removed the folder.
            return;
        }

        folder.RemoveIfEmpty(parent);
    }

    /// <summary>Stands for the checksum of other stores. The bytes come from the disk or the server, not from the cache.</summary>
    private static void ReadBack(IFile file, long length, Source source, CancellationToken ending)
    {
        file.DropFromCache(0, 0);
        var piece = new byte[Math.Min(length, PieceBytes)];
        for (var position = 0L; position < length; position += PieceBytes)
        {
            ending.ThrowIfCancellationRequested();
            var count = (int)Math.Min(PieceBytes, length - position);
            if (file.Read(piece, position) != count || !piece.AsSpan(0, count).SequenceEqual(source(position, count)))
            {
                throw new IOException("The file does not have the bytes that were written.");
            }
        }

        // The logs have more use for the cache.
        file.DropFromCache(0, 0);
    }

    private IFile Open(string key)
    {
        var path = folder.PathOf(key);
        return OpenOrNull(path)
            ?? (folder.TryReopenAbove(path) ? OpenOrNull(path) : null)
            ?? throw new ObjectStoreException(StoreCause.MissingObject, "there is no such object");
    }

    private IFile? OpenOrNull(string path)
    {
        try
        {
            return files.Open(path, FileOpenMode.Read);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
    }

    private void Write(string key, long length, Source source, CancellationToken ending)
    {
        var path = folder.PathOf(key);
        var unfinished = BucketFolder.NewUnfinishedIn(Path.GetDirectoryName(path)!);
        try
        {
            using (var file = Create(unfinished))
            {
                for (var position = 0L; position < length; position += PieceBytes)
                {
                    ending.ThrowIfCancellationRequested();
                    file.Write(source(position, (int)Math.Min(PieceBytes, length - position)), position);
                }

                file.Flush();
                ReadBack(file, length, source, ending);
            }

            // A caller that has stopped waiting may have put other bytes into its memory.
            ending.ThrowIfCancellationRequested();
            files.Rename(unfinished, path);
        }
        catch
        {
            folder.Abandon(unfinished);
            throw;
        }

        // Another thread or node may have made one of the folders, and not flushed it yet.
        foreach (var each in folder.Above(path))
        {
            files.SyncFolder(each);
        }
    }

    private IFile Create(string path)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                foreach (var each in folder.Above(path).Reverse().Skip(1).Where(each => !files.FolderExists(each)))
                {
                    files.CreateFolderUnsynced(each);
                }

                return files.Open(path, FileOpenMode.CreateNew);
            }
            catch (IOException error)
                when (error is FileNotFoundException or DirectoryNotFoundException && attempt < CreationAttempts)
            {
                // A deletion has removed one of the folders while it was empty.
            }
        }
    }
}
