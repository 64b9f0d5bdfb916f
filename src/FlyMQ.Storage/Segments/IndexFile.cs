using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;

namespace FlyMQ.Storage.Segments;

/// <summary>The file of one of a segment's indexes. It is open only for as long as it is read or written, and never read as a whole, because it may have megabytes.</summary>
/// <param name="files">The segment's folder.</param>
/// <param name="baseOffset">The segment's name.</param>
internal readonly struct IndexFile<T>(SegmentFiles files, Offset baseOffset)
    where T : struct, IIndexEntry<T>
{
    /// <summary>The entries that are read together: 8 KiB of an offset index, for 4 MiB of the log.</summary>
    private const int PieceEntries = 1024;

    private const int LargestEntry = 16, WrittenTogether = 4096;

    private string Path => files.PathOf(baseOffset, T.Kind);

    /// <summary>Reads the last entry.</summary>
    /// <param name="count">The number of entries that count; null when all do.</param>
    /// <returns>Null when the file is lost or damaged.</returns>
    public IndexEnd<T>? ReadEnd(int? count)
    {
        if (count == 0)
        {
            // There may be no file yet.
            return new();
        }

        using var file = Open();
        if (file is null || CountIn(file, count) is not { } entries)
        {
            return null;
        }

        // Two, because an entry that does not follow the one before it is damaged.
        var last = new T[Math.Min(2, entries)];
        if (!TryRead(file, entries - last.Length, last) || (last.Length == 2 && !last[1].Follows(last[0])))
        {
            return null;
        }

        return last.Length == 0 ? new() : new(entries - 1, entries, new([last[^1]], 1));
    }

    /// <summary>Reads a piece of the index, which has the last entry below what is wanted if there is one.</summary>
    /// <param name="count">The number of entries that count; null when all do.</param>
    /// <param name="wanted">An offset, a position or a time.</param>
    /// <param name="isBelow">True for the first entries of the index, and false for the rest.</param>
    /// <returns>Null when the file is lost or damaged.</returns>
    public IndexArray<T>? ReadAround(int? count, long wanted, Func<T, long, bool> isBelow)
    {
        using var file = Open();
        if (file is null || CountIn(file, count) is not { } entries)
        {
            return null;
        }

        // Half of a piece is left to look through. The other half is for whoever reads on.
        var first = Math.Max(0, CountBelow(file, entries, wanted, isBelow, PieceEntries / 2) - 1);
        var piece = new T[Math.Min(PieceEntries, entries - first)];
        if (!TryRead(file, first, piece))
        {
            return null;
        }

        for (var i = 1; i < piece.Length; i++)
        {
            if (!piece[i].Follows(piece[i - 1]))
            {
                return null;
            }
        }

        return new IndexArray<T>(piece, piece.Length);
    }

    /// <summary>The number of entries below what is wanted; 0 when the file is lost.</summary>
    /// <inheritdoc cref="ReadAround"/>
    public int CountBelow(int? count, long wanted, Func<T, long, bool> isBelow)
    {
        using var file = count == 0 ? null : Open();
        return file is not null && CountIn(file, count) is { } entries ? CountBelow(file, entries, wanted, isBelow, leftOver: 0) : 0;
    }

    /// <summary>Appends the entries that the file lacks, up to a number of entries.</summary>
    /// <param name="end">The entries.</param>
    /// <param name="count">The entries that the file has afterwards.</param>
    /// <param name="flush">False when the caller flushes them, or nobody does.</param>
    public void Append(IndexEnd<T> end, int count, bool flush)
    {
        using var file = OpenToWrite(isFromStart: end.Written == 0);
        var position = (long)end.Written * T.Size;
        if (file.Length > position)
        {
            // Left behind by a crash, by a write that failed, or by a truncation.
            file.Truncate(position);
        }

        Write(file, end, end.Written, count);
        if (flush)
        {
            file.Flush();
        }
    }

    /// <summary>Writes another file with all entries, which takes the place of this one: half an index would pass for a whole one.</summary>
    public void Replace(IndexEnd<T> end)
    {
        var bytes = new byte[end.Count * T.Size];
        Encode(end, 0, bytes);
        AtomicFile.Replace(files.Files, Path, bytes);
        files.HasChanged = true;
        files.Metrics.WroteIndex(bytes.Length);
    }

    private static int? CountIn(IFile file, int? count)
    {
        var entries = (int)(file.Length / T.Size);
        return count is null ? entries : count <= entries ? count : null;
    }

    /// <param name="leftOver">So many entries behind the ones that are counted may be below as well.</param>
    private static int CountBelow(IFile file, int entries, long wanted, Func<T, long, bool> isBelow, int leftOver)
    {
        int low = 0, high = entries;
        var entry = default(T);
        while (high - low > leftOver)
        {
            var middle = (low + high) >>> 1;
            // The file is shorter than a moment ago when the settler cuts it. Then nobody needs the entries that are gone.
            (low, high) = TryRead(file, middle, new Span<T>(ref entry)) && isBelow(entry, wanted) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private static bool TryRead(IFile file, int first, Span<T> entries)
    {
        var length = entries.Length * T.Size;
        byte[]? rented = null;
        Span<byte> bytes = length <= LargestEntry ? stackalloc byte[LargestEntry] : rented = ArrayPool<byte>.Shared.Rent(length);
        try
        {
            bytes = bytes[..length];
            if (file.Read(bytes, (long)first * T.Size) < length)
            {
                return false;
            }

            for (var i = 0; i < entries.Length; i++)
            {
                entries[i] = T.Read(bytes[(i * T.Size)..]);
            }

            return true;
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            // The disk cannot read it. The log has the same facts.
            return false;
        }
        finally
        {
            if (rented is not null)
            {
                ArrayPool<byte>.Shared.Return(rented);
            }
        }
    }

    private static void Encode(IndexEnd<T> end, int first, Span<byte> bytes)
    {
        for (var i = 0; i * T.Size < bytes.Length; i++)
        {
            end.At(first + i).Write(bytes[(i * T.Size)..]);
        }
    }

    private void Write(IFile file, IndexEnd<T> end, int first, int count)
    {
        if (first >= count)
        {
            return;
        }

        var buffer = ArrayPool<byte>.Shared.Rent(Math.Min(WrittenTogether, count - first) * T.Size);
        try
        {
            for (int length; first < count; first += length)
            {
                length = Math.Min(WrittenTogether, count - first);
                var bytes = buffer.AsSpan(0, length * T.Size);
                Encode(end, first, bytes);
                file.Write(bytes, (long)first * T.Size);
                files.Metrics.WroteIndex(bytes.Length);
            }
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private IFile? Open()
    {
        try
        {
            return files.Files.FileExists(Path) ? files.Files.Open(Path, FileOpenMode.Read) : null;
        }
        catch (IOException e) when (e is not StorageShortageException)
        {
            // It counts as lost. The log has the same facts.
            return null;
        }
    }

    private IFile OpenToWrite(bool isFromStart)
    {
        try
        {
            return files.OpenOrCreate(Path);
        }
        catch (IOException e) when (e is not StorageShortageException && isFromStart && files.Files.FileExists(Path))
        {
            files.Delete(Path);
            return files.OpenOrCreate(Path);
        }
    }
}
