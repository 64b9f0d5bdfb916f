namespace FlyMQ.Records.Compression;

/// <summary>
/// The five codecs of a batch's attributes. Decompression is bounded: bytes come from strangers, and 1 KiB of them may stand for a
/// gigabyte. Pure functions over spans; the buffers come from the shared pool.
/// </summary>
public static class RecordCompression
{
    private const int SlowZstdLevel = 13, SlowGzipLevel = 8, SlowLz4Level = 7;

    /// <summary>Whether a level takes more than a tenth of a second for each MiB of records that it finds hard, such as random letters. Some take seconds.</summary>
    /// <inheritdoc cref="Compress"/>
    public static bool IsSlow(CompressionType codec, int? level) => codec switch
    {
        CompressionType.Zstd => level >= SlowZstdLevel,
        CompressionType.Gzip => level >= SlowGzipLevel,
        CompressionType.Lz4 => level >= SlowLz4Level && level != Lz4Writer.DefaultLevel,
        _ => false,
    };

    /// <summary>A level that is quick whatever the records are, and no higher than the given one. Null is the codec's default.</summary>
    public static int? QuickLevel(CompressionType codec, int? level) => (codec, level) switch
    {
        (CompressionType.Gzip, 1) or (CompressionType.Zstd, <= ZstdWriter.DefaultLevel) or (CompressionType.Lz4, Lz4Writer.DefaultLevel) => level,
        (CompressionType.Gzip, _) => GzipWriter.QuickLevel,
        _ => null,
    };

    /// <summary>Appends the decompressed bytes to <paramref name="destination"/>, whose limit is the bound.</summary>
    /// <returns><see cref="RecordBatchFault.None"/>, or why not; the buffer's contents are then meaningless.</returns>
    public static RecordBatchFault TryDecompress(CompressionType codec, ReadOnlySpan<byte> source, PooledBuffer destination)
    {
        if (codec == CompressionType.None)
        {
            if (source.Length > destination.Room)
            {
                return RecordBatchFault.DecompressionLimitExceeded;
            }

            destination.Write(source);
            return RecordBatchFault.None;
        }

        using var decompressor = PieceReader.Open(codec, destination.Room);
        if (decompressor is null)
        {
            return RecordBatchFault.UnknownCompression;
        }

        while (true)
        {
            var fault = decompressor.TryRead(source, out var piece);
            if (fault != RecordBatchFault.None || piece.IsEmpty)
            {
                return fault;
            }

            destination.Write(piece);
        }
    }

    /// <summary>Appends the compressed bytes to <paramref name="destination"/>, framed as the Java client frames them.</summary>
    /// <param name="codec">Any, <see cref="CompressionType.None"/> included.</param>
    /// <param name="level">As in <c>compression.gzip.level</c>, <c>.lz4.level</c>, <c>.zstd.level</c> (KIP-390); null for the codec's default.</param>
    /// <param name="source">Uncompressed bytes.</param>
    /// <param name="destination">Receives the result.</param>
    /// <exception cref="BufferLimitException">The result is larger than the destination may become.</exception>
    public static void Compress(CompressionType codec, int? level, ReadOnlySpan<byte> source, PooledBuffer destination)
    {
        using var writer = PieceWriter.Open(codec, level, source.Length, destination);
        writer.Write(source);
        writer.End();
    }
}
