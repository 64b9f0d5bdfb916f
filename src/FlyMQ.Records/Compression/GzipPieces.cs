using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;

namespace FlyMQ.Records.Compression;

/// <summary>
/// Exactly one gzip member (RFC 1952). Java reads further members, but librdkafka reads only the first, so its consumers would miss records or fail. <see cref="GZipStream"/> does not tell
/// where a member ends, so header and trailer are read here.
/// </summary>
/// <remarks>Relies on <c>System.IO.Compression.UseStrictValidation</c> (Directory.Build.props) to be told of bytes that are cut.</remarks>
internal sealed class GzipPieces : PieceReader
{
    private const int FixedHeaderSize = 10, TrailerSize = 8;
    private const byte HasHeaderChecksum = 0x02, HasExtra = 0x04, HasName = 0x08, HasComment = 0x10, Reserved = 0xE0;

    private readonly LentBytes _input = new();
    private readonly DeflateStream _stream;
    private readonly Crc32 _checksum = new();
    private byte[] _piece = Rent(PieceSize);
    private int _headerSize;

    public GzipPieces(long maxBytes)
        : base(maxBytes) => _stream = new DeflateStream(_input, CompressionMode.Decompress);

    // The magic, and deflate as the method.
    private static ReadOnlySpan<byte> Beginning => [0x1F, 0x8B, 8];

    public override void Dispose()
    {
        _stream.Dispose();
        Return(ref _piece);
    }

    protected override unsafe ReadOnlySpan<byte> Read(ReadOnlySpan<byte> source)
    {
        if (_headerSize == 0)
        {
            _headerSize = source.Length >= FixedHeaderSize + TrailerSize ? HeaderSizeOf(source[..^TrailerSize]) : throw Corrupt();
        }

        var deflated = source[_headerSize..^TrailerSize];
        ReadOnlySpan<byte> piece;
        fixed (byte* bytes = deflated)
        {
            _input.Lend(bytes, deflated.Length);
            piece = _piece.AsSpan(0, _stream.Read(_piece));
        }

        _checksum.Append(piece);
        return !piece.IsEmpty || (_input.Position == deflated.Length && IsTrailer(source[^TrailerSize..])) ? piece : throw Corrupt();
    }

    private static int HeaderSizeOf(ReadOnlySpan<byte> member)
    {
        var flags = member[3];
        var rest = member.StartsWith(Beginning) && (flags & Reserved) == 0 ? member[FixedHeaderSize..] : throw Corrupt();
        if ((flags & HasExtra) != 0)
        {
            rest = BinaryPrimitives.TryReadUInt16LittleEndian(rest, out var length) && sizeof(ushort) + length <= rest.Length ? rest[(sizeof(ushort) + length)..] : throw Corrupt();
        }

        rest = (flags & HasName) != 0 ? AfterText(rest) : rest;
        rest = (flags & HasComment) != 0 ? AfterText(rest) : rest;
        if ((flags & HasHeaderChecksum) != 0)
        {
            rest = BinaryPrimitives.TryReadUInt16LittleEndian(rest, out var checksum) && checksum == (ushort)Crc32.HashToUInt32(member[..^rest.Length]) ? rest[sizeof(ushort)..] : throw Corrupt();
        }

        return rest.IsEmpty ? throw Corrupt() : member.Length - rest.Length;

        static ReadOnlySpan<byte> AfterText(ReadOnlySpan<byte> bytes) => bytes.IndexOf((byte)0) is >= 0 and var end ? bytes[(end + 1)..] : throw Corrupt();
    }

    private bool IsTrailer(ReadOnlySpan<byte> trailer) =>
        BinaryPrimitives.ReadUInt32LittleEndian(trailer) == _checksum.GetCurrentHashAsUInt32() && BinaryPrimitives.ReadUInt32LittleEndian(trailer[sizeof(uint)..]) == (uint)ReadBytes;

    private static InvalidDataException Corrupt() => new("not one whole gzip member");

    /// <summary>The compressed bytes as a stream. They are lent anew for each read, and may have moved.</summary>
    private sealed unsafe class LentBytes : Stream
    {
        private byte* _bytes;
        private int _length;
        private int _position;

        public override bool CanRead => true;
        public override bool CanSeek => false;
        public override bool CanWrite => false;
        public override long Length => _length;

        public override long Position
        {
            get => _position;
            set => throw new NotSupportedException();
        }

        public void Lend(byte* bytes, int length)
        {
            _bytes = bytes;
            _length = length;
        }

        public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

        public override int Read(Span<byte> buffer)
        {
            // The last byte comes alone. The decompressor asks for it only if its data has not ended before.
            var left = _length - _position;
            var count = Math.Min(buffer.Length, left > 1 ? left - 1 : left);
            new ReadOnlySpan<byte>(_bytes + _position, count).CopyTo(buffer);
            _position += count;
            return count;
        }

        public override void Flush()
        {
        }

        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();
        public override void SetLength(long value) => throw new NotSupportedException();
        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
