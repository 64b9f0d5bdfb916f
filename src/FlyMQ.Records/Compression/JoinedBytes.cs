using System.Buffers;
using System.Runtime.InteropServices;

namespace FlyMQ.Records.Compression;

/// <summary>
/// The compressed bytes of a batch in one block, as codecs need them. Bytes that came in pieces are copied. A large copy is in native memory, because on the heap it would stay until the next
/// full collection. Dispose it once.
/// </summary>
internal readonly unsafe ref struct JoinedBytes : IDisposable
{
    private readonly byte[]? _rented;
    private readonly void* _native;

    public JoinedBytes(scoped in ReadOnlySequence<byte> pieces)
    {
        if (pieces.IsSingleSegment)
        {
            Span = pieces.FirstSpan;
            return;
        }

        var length = (int)pieces.Length;
        var copy = length <= PooledBuffer.MaxPooledBytes
            ? (_rented = ArrayPool<byte>.Shared.Rent(length)).AsSpan(0, length)
            : new Span<byte>(_native = NativeMemory.Alloc((nuint)length), length);
        pieces.CopyTo(copy);
        Span = copy;
    }

    public ReadOnlySpan<byte> Span { get; }

    public void Dispose()
    {
        NativeMemory.Free(_native);
        if (_rented is not null)
        {
            ArrayPool<byte>.Shared.Return(_rented);
        }
    }
}
