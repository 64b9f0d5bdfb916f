namespace FlyMQ.Storage.Segments;

/// <summary>
/// The parts of segments that are on their way to the disk. The disk serves requests in their order, so the journal's rounds, and with them the producers, wait behind all of it. At the limit the settler
/// waits for the oldest part before it sends more. Used by the settler alone.
/// </summary>
public sealed class WriteBackWindow
{
    /// <summary>The limit while the store has little to do. The settler has time then, and an acknowledgement should hardly wait for it.</summary>
    public const long CalmBytes = 256 << 10;

    private readonly Queue<(LogFile File, long Position, long Length)> _started = new();
    private long _bytes;

    /// <summary>The most bytes on their way to the disk, asked for each time; null while nobody waits for the journal.</summary>
    public Func<long>? LimitBytes { get; set; }

    /// <summary>The most bytes of one range, in whole pages. A longer one would pass the limit by itself.</summary>
    public long MaxRangeBytes => LimitBytes is { } limit ? Math.Max(limit(), CalmBytes) & -Journal.ChunkPool.PageSize : long.MaxValue;

    /// <summary>Adds a range that the disk has begun to write, and waits until there is room for the next one.</summary>
    /// <exception cref="IOException">An earlier range could not be written.</exception>
    public void Add(LogFile file, long position, long length)
    {
        if (LimitBytes is not { } limit)
        {
            return;
        }

        _started.Enqueue((file, position, length));
        _bytes += length;
        while (_bytes > limit())
        {
            var oldest = _started.Dequeue();
            _bytes -= oldest.Length;
            oldest.File.AwaitWriteBack(oldest.Position, oldest.Length);
        }
    }
}
