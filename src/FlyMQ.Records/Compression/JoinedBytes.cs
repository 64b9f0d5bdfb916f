using System.Buffers;

namespace FlyMQ.Records.Compression;

/// <summary>The compressed bytes of a batch in one block, as codecs need them. Bytes that came in pieces are copied. Dispose it once.</summary>
internal readonly ref struct JoinedBytes : IDisposable
{
    private readonly Memory<byte> _copy;

    public JoinedBytes(scoped in ReadOnlySequence<byte> pieces)
    {
        if (pieces.IsSingleSegment)
        {
            Span = pieces.FirstSpan;
            return;
        }

        _copy = PooledBuffer.Rent((int)pieces.Length);
        pieces.CopyTo(_copy.Span);
        Span = _copy.Span[..(int)pieces.Length];
    }

    public ReadOnlySpan<byte> Span { get; }

    public void Dispose()
    {
        if (!_copy.IsEmpty)
        {
            PooledBuffer.Return(_copy);
        }
    }
}
