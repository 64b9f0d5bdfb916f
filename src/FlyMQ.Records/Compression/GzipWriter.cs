using System.IO.Compression;

namespace FlyMQ.Records.Compression;

internal sealed class GzipWriter : PieceWriter
{
    /// <summary>Also used for level 1. The library's own level 1 makes random bytes 5 % larger, and Java's does not.</summary>
    internal const int QuickLevel = 2;

    // KIP-390: −1 is zlib's own default.
    private const int DefaultLevel = -1;

    private readonly PooledBufferStream _sink;
    private readonly GZipStream _stream;

    public GzipWriter(PooledBuffer destination, int? level)
    {
        _sink = new PooledBufferStream(destination);
        _stream = new GZipStream(_sink, new ZLibCompressionOptions { CompressionLevel = level == 1 ? QuickLevel : Math.Clamp(level ?? DefaultLevel, DefaultLevel, 9) }, leaveOpen: true);
    }

    public override void Write(ReadOnlySpan<byte> piece) => _stream.Write(piece);

    // The stream writes its end only when it is disposed.
    public override void End() => _stream.Dispose();

    public override void Dispose()
    {
        _sink.Dispose();
        _stream.Dispose();
    }
}
