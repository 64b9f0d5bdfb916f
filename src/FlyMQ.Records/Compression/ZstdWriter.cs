using System.Buffers;
using ZstdSharp;
using ZstdSharp.Unsafe;

namespace FlyMQ.Records.Compression;

internal sealed class ZstdWriter : PieceWriter
{
    // KIP-390, and the library's own.
    internal const int DefaultLevel = 3;

    /// <summary>The last level with a window and tables of a few MiB.</summary>
    private const int LastSmallLevel = 16;

    /// <summary>The window of the levels above it has 4 MiB, and each of their two tables as many entries.</summary>
    private const int MaxWindowLog = 22;

    private readonly PooledBuffer _destination;
    private readonly Compressor _compressor;

    public ZstdWriter(PooledBuffer destination, int? level, long length)
    {
        _destination = destination;
        _compressor = new Compressor(Math.Clamp(level ?? DefaultLevel, Compressor.MinCompressionLevel, Compressor.MaxCompressionLevel));
        if (level > LastSmallLevel)
        {
            // By themselves these levels take up to 700 MB.
            _compressor.SetParameter(ZSTD_cParameter.ZSTD_c_windowLog, MaxWindowLog);
            _compressor.SetParameter(ZSTD_cParameter.ZSTD_c_hashLog, MaxWindowLog);
            _compressor.SetParameter(ZSTD_cParameter.ZSTD_c_chainLog, MaxWindowLog);
        }

        // Otherwise the library reserves megabytes for the smallest batch.
        _compressor.SetPledgedSrcSize((ulong)length);
    }

    public override void Write(ReadOnlySpan<byte> piece)
    {
        while (!piece.IsEmpty)
        {
            _compressor.WrapStream(piece, _destination.GetSpan(), out var read, out var written, isFinalBlock: false);
            _destination.Advance(written);
            piece = piece[read..];
        }
    }

    public override void End()
    {
        OperationStatus status;
        do
        {
            status = _compressor.WrapStream([], _destination.GetSpan(), out _, out var written, isFinalBlock: true);
            _destination.Advance(written);
        }
        while (status != OperationStatus.Done);
    }

    public override void Dispose() => _compressor.Dispose();
}
