using System.Buffers;
using System.IO.Compression;

namespace FlyMQ.Records.Compression;

/// <summary>
/// Exactly one gzip member (RFC 1952). Java reads further members, but librdkafka reads only the first, so its
/// consumers would miss records or fail.
/// </summary>
internal sealed class GzipPieces(long maxBytes) : PieceReader(maxBytes)
{
    private readonly GZipDecoder _decoder = new();
    private byte[] _piece = Rent(PieceSize);
    private int _position;

    public override void Dispose()
    {
        _decoder.Dispose();
        Return(ref _piece);
    }

    protected override ReadOnlySpan<byte> Read(ReadOnlySpan<byte> source)
    {
        var status = _decoder.Decompress(source[_position..], _piece, out var read, out var written);
        _position += read;
        var isWhole = status == OperationStatus.Done && _position == source.Length;
        return status != OperationStatus.InvalidData && (written > 0 || isWhole)
            ? _piece.AsSpan(0, written)
            : throw new InvalidDataException("not one whole gzip member");
    }
}
