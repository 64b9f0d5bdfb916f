namespace FlyMQ.Records.Compression;

/// <summary>
/// Keeps decompressors for the next batch, because one costs more to make than a small batch does to read. All threads share them: their buffers are outside the heap, and a machine may have
/// hundreds of threads. Safe to call from any thread.
/// </summary>
/// <param name="maxBytes">The memory that all spare decompressors may have together.</param>
internal sealed class ZstdSpares(long maxBytes)
{
    /// <summary>The tables and the buffers for blocks.</summary>
    private const int BytesWithoutWindow = 512 << 10;

    private readonly Lock _lock = new();
    private readonly Stack<Spare> _spares = [];
    private long _bytes;

    public static ZstdSpares Shared { get; } = new(32 << 20);

    public Spare Take()
    {
        lock (_lock)
        {
            if (_spares.TryPop(out var spare))
            {
                _bytes -= spare.Bytes;
                return spare;
            }
        }

        return new Spare(new ZstdDecoder(), UsedWindowBytes: 0);
    }

    /// <summary>Keeps the decompressor if there is room for it, and disposes it otherwise.</summary>
    public void Return(Spare spare)
    {
        spare.Decompressor.Reset();
        lock (_lock)
        {
            if (_bytes + spare.Bytes <= maxBytes)
            {
                _spares.Push(spare);
                _bytes += spare.Bytes;
                return;
            }
        }

        spare.Decompressor.Dispose();
    }

    /// <param name="Decompressor">Used by one thread at a time.</param>
    /// <param name="UsedWindowBytes">The most that it has ever written to its window. Other pages take no memory.</param>
    internal readonly record struct Spare(ZstdDecoder Decompressor, long UsedWindowBytes)
    {
        public long Bytes => BytesWithoutWindow + UsedWindowBytes;
    }
}
