using System.Buffers;

namespace FlyMQ.Records.Compression;

/// <summary>For codecs that compress blocks of one size independently. Collects the pieces until a block is full.</summary>
internal abstract class BlockWriter(int blockSize) : PieceWriter
{
    private byte[] _block = CodecBuffers.Rent(blockSize);
    private int _length;

    public sealed override void Write(ReadOnlySpan<byte> piece)
    {
        while (!piece.IsEmpty)
        {
            if (_length == 0 && piece.Length >= blockSize)
            {
                WriteBlock(piece[..blockSize]);
                piece = piece[blockSize..];
                continue;
            }

            var count = Math.Min(piece.Length, blockSize - _length);
            piece[..count].CopyTo(_block.AsSpan(_length));
            piece = piece[count..];
            _length += count;
            if (_length == blockSize)
            {
                WriteCollected();
            }
        }
    }

    public override void End()
    {
        if (_length > 0)
        {
            WriteCollected();
        }
    }

    public sealed override void Dispose()
    {
        if (_block.Length > 0)
        {
            CodecBuffers.Return(_block);
            _block = [];
        }
    }

    /// <param name="block">Full, unless it is the last.</param>
    protected abstract void WriteBlock(ReadOnlySpan<byte> block);

    private void WriteCollected()
    {
        WriteBlock(_block.AsSpan(0, _length));
        _length = 0;
    }
}
