namespace FlyMQ.Storage.Segments;

/// <summary>
/// Knows where the start after a crash would cut a segment's file, and so which bytes must not be sent with sendfile. A socket keeps references to the page cache, even after its process is killed.
/// The next start may cut the file back to the checkpoint, and Linux then zeroes the rest of that group of pages in place. A client that reads then would get zeros in its records.
/// Groups of pages behind the cut only leave the cache, and keep their bytes.
/// </summary>
/// <remarks>Changed by the settler, and read by any thread.</remarks>
/// <param name="size">The size of the segment, as the checkpoint on disk has it.</param>
internal struct CrashCut(long size)
{
    /// <summary>The largest group of pages (folio) is what one page table maps: 2 MiB with pages of 4 KiB. Each begins at a multiple of its size.</summary>
    public static readonly long LargestFolioBytes = (long)Environment.SystemPageSize * (Environment.SystemPageSize / sizeof(long));

    // The cut is between these two. A checkpoint may be on disk before the settler learns of it, and even if it has failed.
    private long _earliest = size;
    private long _latest = size;

    /// <summary>A checkpoint begins with this size. Later checkpoints do not matter yet, because they cut behind all bytes that can be read now.</summary>
    public void BeginCheckpoint(long size) => Volatile.Write(ref _latest, Math.Max(_latest, size));

    /// <summary>The checkpoint with this size is on disk.</summary>
    public void EndCheckpoint(long size) => Volatile.Write(ref _earliest, size);

    /// <summary>The log is truncated to this size.</summary>
    public void Truncate(long size) => Volatile.Write(ref _earliest, Math.Min(_earliest, size));

    /// <summary>The number of bytes from a position on that no cut can zero, up to <paramref name="count"/>.</summary>
    public int SafeBytes(long position, int count)
    {
        var earliest = Volatile.Read(ref _earliest);
        var end = (Volatile.Read(ref _latest) + LargestFolioBytes - 1) & -LargestFolioBytes;
        return position >= end || earliest >= end ? count : (int)Math.Clamp(earliest - position, 0, count);
    }
}
