using System.IO.Hashing;
using FlyMQ.Base.Files;
using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage.Segments;

/// <summary>
/// The end of a segment's file that no checkpoint covers, as a start after a crash finds it on the disk. The replay compares its batches with these bytes instead of writing them again
/// (docs/decisions/0008). Memory holds only a hash of each side. Used by one thread at a time.
/// </summary>
internal sealed class UncoveredBytes
{
    private readonly XxHash3 _replayed = new();
    private readonly string _path;
    private readonly ulong _hashOnDisk;
    private long _left;

    private UncoveredBytes(string path, ulong hashOnDisk, long from, long end) => (_path, _hashOnDisk, _left, End) = (path, hashOnDisk, end - from, end);

    /// <summary>The length of the file.</summary>
    public long End { get; }

    /// <summary>True once the replay has come to the end of the file.</summary>
    public bool IsAtEnd => _left == 0;

    /// <summary>
    /// Reads the bytes from the disk itself, because after a failed flush the page cache may show bytes that the disk will never have.
    /// It also writes the last byte again, so that the next flush makes the file's length durable.
    /// </summary>
    /// <param name="file">The segment's file.</param>
    /// <param name="path">Its path.</param>
    /// <param name="from">The end of what the checkpoint covers.</param>
    /// <param name="end">The length of the file.</param>
    /// <param name="pages">A buffer of whole, aligned pages.</param>
    /// <returns>Null if the bytes cannot be kept. The caller cuts them off.</returns>
    public static UncoveredBytes? TryKeep(IFile file, string path, long from, long end, Span<byte> pages)
    {
        try
        {
            return FirstPageMatchesCache(file, from, pages) && TryHash(file, from, end, pages) is { } hash && TryRewriteLastByte(file, end) ? new UncoveredBytes(path, hash, from, end) : null;
        }
        catch (IOException)
        {
            // The journal has these bytes. If the error lasts, the cut or the replay reports it.
            return null;
        }
    }

    /// <summary>Takes the next batches of the replay. A killed process may have written only a part of its last batch.</summary>
    /// <returns>Their bytes that lie beyond the end of the file.</returns>
    /// <exception cref="UnconfirmedBytesException">The batches have reached the end of the file, which has other bytes.</exception>
    public List<ReadOnlyMemory<byte>> ConfirmAndTakeRest(IReadOnlyList<ReadOnlyMemory<byte>> batches)
    {
        List<ReadOnlyMemory<byte>> beyond = [];
        foreach (var batch in batches)
        {
            var inFile = (int)Math.Min(_left, batch.Length);
            _replayed.Append(batch.Span[..inFile]);
            _left -= inFile;
            if (inFile < batch.Length)
            {
                beyond.Add(batch[inFile..]);
            }
        }

        return IsAtEnd && _replayed.GetCurrentHashAsUInt64() != _hashOnDisk ? throw new UnconfirmedBytesException(_path) : beyond;
    }

    // The first page also has covered bytes. If a failed write has damaged them, only their copy in the cache can mend the page.
    private static bool FirstPageMatchesCache(IFile file, long from, Span<byte> pages)
    {
        var firstPage = from & -ChunkPool.PageSize;
        Span<byte> cached = stackalloc byte[(int)(from - firstPage)];
        return file.TryReadDirect(pages[..ChunkPool.PageSize], firstPage) > cached.Length && file.Read(cached, firstPage) == cached.Length && pages.StartsWith(cached);
    }

    private static ulong? TryHash(IFile file, long from, long end, Span<byte> pages)
    {
        // Some file systems accept O_DIRECT and use the cache all the same. Linux drops only whole groups of pages.
        file.DropFromCache(from & -CrashCut.LargestFolioBytes, 0);
        var hash = new XxHash3();
        for (var position = from & -ChunkPool.PageSize; position < end; position += pages.Length)
        {
            var wanted = (int)Math.Min(pages.Length, end - position);
            if (file.TryReadDirect(pages[..ChunkPool.AlignUp(wanted)], position) != wanted)
            {
                return null;
            }

            hash.Append(pages[(int)Math.Max(0, from - position)..wanted]);
        }

        return hash.GetCurrentHashAsUInt64();
    }

    // After a failed write the file may be shorter on the disk, although all its bytes can be read. A flush raises that length only if it has the last page to write.
    private static bool TryRewriteLastByte(IFile file, long end)
    {
        // A socket of the killed process may still refer to the cached page, so the write must not change it.
        Span<byte> last = stackalloc byte[1];
        if (file.Read(last, end - 1) != last.Length)
        {
            return false;
        }

        file.Write(last, end - 1);
        return true;
    }
}
