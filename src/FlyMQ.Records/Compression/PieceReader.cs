namespace FlyMQ.Records.Compression;

/// <summary>
/// Decompresses a batch's records piece by piece. Memory is needed for one piece and for what the codec refers back to, however much the batch becomes. The
/// compressed bytes are the caller's: it passes the same ones to each call.
/// </summary>
internal abstract class PieceReader : IDisposable
{
    protected const int PieceSize = 64 * 1024;

    /// <summary>The most decompressed bytes that a codec keeps in memory at once for an ordinary batch. The largest block of LZ4 has this size.</summary>
    public const int OrdinaryMemory = 4 << 20;

    private readonly long _maxBytes;
    private long _tableBytes;

    /// <param name="maxBytes">The bound on all pieces together.</param>
    protected PieceReader(long maxBytes) => _maxBytes = maxBytes;

    /// <summary>The bytes of all pieces so far.</summary>
    public long ReadBytes { get; private set; }

    /// <summary>The work so far, in the decompressed bytes that take as long. It is more than <see cref="ReadBytes"/> if the codec has mostly built tables for tiny blocks.</summary>
    public long WorkBytes => Math.Max(ReadBytes, _tableBytes);

    /// <summary>True if the bound holds for <see cref="WorkBytes"/>, too.</summary>
    public bool BoundsWork { get; set; }

    /// <summary>The most decompressed bytes that the codec may keep in memory at once. At least <see cref="OrdinaryMemory"/>.</summary>
    public long MaxMemoryBytes { get; set; } = long.MaxValue;

    /// <summary>Null for a codec that does not exist.</summary>
    public static PieceReader? Open(CompressionType codec, long maxBytes) => codec switch
    {
        CompressionType.Gzip => new GzipPieces(maxBytes),
        CompressionType.Snappy => new SnappyPieces(maxBytes),
        CompressionType.Lz4 => new Lz4Pieces(maxBytes, Lz4HeaderChecksum.Verified),
        CompressionType.Zstd => new ZstdPieces(maxBytes, ZstdSpares.Shared),
        _ => null,
    };

    /// <summary>Reads the next piece. Nothing more can be read after a fault.</summary>
    /// <param name="source">All compressed bytes.</param>
    /// <param name="piece">Valid until the next call; empty when the compressed bytes have come to their proper end.</param>
    public RecordBatchFault TryRead(ReadOnlySpan<byte> source, out ReadOnlySpan<byte> piece)
    {
        try
        {
            piece = Read(source);
            ReadBytes += piece.Length;
            return ReadBytes <= _maxBytes ? RecordBatchFault.None : RecordBatchFault.DecompressionLimitExceeded;
        }
        catch (BufferLimitException)
        {
            piece = default;
            return RecordBatchFault.DecompressionLimitExceeded;
        }
        catch (Exception e) when (e is InvalidDataException or EndOfStreamException)
        {
            piece = default;
            return RecordBatchFault.CorruptCompression;
        }
    }

    public abstract void Dispose();

    /// <exception cref="InvalidDataException">The bytes do not decompress.</exception>
    protected abstract ReadOnlySpan<byte> Read(ReadOnlySpan<byte> source);

    /// <summary>For a codec that is about to reserve memory because the compressed bytes say so.</summary>
    /// <exception cref="BufferLimitException">This many more bytes would pass the bound.</exception>
    protected void EnsureRoomFor(long bytes)
    {
        if (bytes > _maxBytes - ReadBytes)
        {
            throw new BufferLimitException((int)Math.Min(_maxBytes, int.MaxValue));
        }
    }

    /// <summary>For a codec that keeps so many decompressed bytes in memory at once.</summary>
    /// <exception cref="BufferLimitException">They are too many.</exception>
    protected void EnsureMemoryFor(long bytes)
    {
        if (bytes > MaxMemoryBytes)
        {
            throw new BufferLimitException((int)Math.Min(MaxMemoryBytes, int.MaxValue));
        }
    }

    /// <summary>For a codec that is about to build tables, which take as long as decompressing so many bytes.</summary>
    /// <exception cref="BufferLimitException">The work would pass the bound. It is not counted.</exception>
    protected void BeginTables(long bytes) =>
        _tableBytes += !BoundsWork || bytes <= _maxBytes - _tableBytes ? bytes : throw new BufferLimitException((int)Math.Min(_maxBytes, int.MaxValue));

    protected static byte[] Rent(int size) => CodecBuffers.Rent(size);

    protected static void Return(ref byte[] rented)
    {
        if (rented.Length > 0)
        {
            CodecBuffers.Return(rented);
            rented = [];
        }
    }
}
