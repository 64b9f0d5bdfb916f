using System.Buffers;
using System.IO.Compression;
using System.Runtime.CompilerServices;

namespace FlyMQ.Records.Compression;

internal sealed class GzipWriter(PooledBuffer destination, int? level) : PieceWriter
{
    /// <summary>
    /// Also used for level 1. The library's own level 1 makes random bytes 5 % larger, and Java's does not.
    /// </summary>
    internal const int QuickLevel = 2;

    // KIP-390: −1 is zlib's own default.
    private const int DefaultLevel = -1;

    // The result depends on the room for output. So that must not be what the destination happens to have.
    private const int OutputBytes = 8192;

    private readonly GZipEncoder _encoder = new(
        level == 1 ? QuickLevel : Math.Clamp(level ?? DefaultLevel, DefaultLevel, 9)
    );

    public override void Write(ReadOnlySpan<byte> piece) => Compress(piece, isFinalBlock: false);

    public override void End() => Compress([], isFinalBlock: true);

    public override void Dispose() => _encoder.Dispose();

    [SkipLocalsInit]
    private void Compress(ReadOnlySpan<byte> piece, bool isFinalBlock)
    {
        Span<byte> output = stackalloc byte[OutputBytes];
        OperationStatus status;
        do
        {
            status = _encoder.Compress(piece, output, out var read, out var written, isFinalBlock);
            destination.Write(output[..written]);
            piece = piece[read..];
        } while (status == OperationStatus.DestinationTooSmall);
    }
}
