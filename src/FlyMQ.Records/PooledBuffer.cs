using System.Buffers;
using System.Runtime.InteropServices;

namespace FlyMQ.Records;

/// <summary>
/// A growing buffer that never grows past its limit: what is written beyond it is refused by
/// <see cref="BufferLimitException"/>. Dispose gives the memory back; nothing read from it may be kept. Not thread-safe.
/// </summary>
public sealed class PooledBuffer : IBufferWriter<byte>, IDisposable
{
    private const int FirstSize = 4096;

    /// <summary>
    /// A larger buffer is in native memory. The shared pool would keep one of each size for each thread, and up to 32 more for each core. On the heap it would stay until the next full collection.
    /// </summary>
    internal const int MaxPooledBytes = 2 << 20;

    private readonly int _limit;
    private Memory<byte> _memory;

    /// <param name="limit">Bytes that may be written at most.</param>
    /// <param name="sizeHint">Bytes that will probably be written.</param>
    public PooledBuffer(int limit = int.MaxValue, int sizeHint = FirstSize)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(limit);
        _limit = Math.Min(limit, Array.MaxLength);
        _memory = Rent(Math.Clamp(sizeHint, 1, Math.Max(_limit, 1)));
    }

    /// <summary>Copies bytes that came in pieces, so that they are in one.</summary>
    public static PooledBuffer Join(in ReadOnlySequence<byte> pieces)
    {
        var joined = new PooledBuffer(sizeHint: (int)pieces.Length);
        foreach (var piece in pieces)
        {
            joined.Write(piece.Span);
        }

        return joined;
    }

    public int Length { get; private set; }

    /// <summary>Bytes that may still be written.</summary>
    public int Room => _limit - Length;

    public ReadOnlySpan<byte> WrittenSpan => _memory.Span[..Length];
    public ReadOnlyMemory<byte> WrittenMemory => _memory[..Length];

    /// <summary>The written bytes, which may be patched in place.</summary>
    internal Span<byte> WrittenForPatch => _memory.Span[..Length];

    public void Advance(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(count);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, _memory.Length - Length);
        EnsureRoomFor(count);
        Length += count;
    }

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return _memory[Length..];
    }

    public Span<byte> GetSpan(int sizeHint = 0)
    {
        Reserve(sizeHint);
        return _memory.Span[Length..];
    }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        EnsureRoomFor(bytes.Length);
        bytes.CopyTo(GetSpan(bytes.Length));
        Length += bytes.Length;
    }

    /// <exception cref="BufferLimitException">This many more bytes would pass the limit.</exception>
    private void EnsureRoomFor(int count)
    {
        if (count > _limit - Length)
        {
            throw new BufferLimitException(_limit);
        }
    }

    public void Clear() => Length = 0;

    public void Dispose()
    {
        if (_memory.Length > 0)
        {
            Return(_memory);
            _memory = default;
            Length = 0;
        }
    }

    // A writer may ask for more room than it then uses, so the limit counts what is written, not what is reserved.
    private void Reserve(int sizeHint)
    {
        ObjectDisposedException.ThrowIf(_memory.Length == 0, this);
        sizeHint = Math.Max(sizeHint, 1);
        if (sizeHint <= _memory.Length - Length)
        {
            return;
        }

        var wanted = Math.Max((long)Length + sizeHint, Math.Min(2L * _memory.Length, (long)_limit));
        if (wanted > Array.MaxLength)
        {
            throw new BufferLimitException(_limit);
        }

        var larger = Rent((int)wanted);
        WrittenSpan.CopyTo(larger.Span);
        Return(_memory);
        _memory = larger;
    }

    /// <summary>Memory of at least this size, pooled or native. Pass all of it to <see cref="Return"/>.</summary>
    internal static Memory<byte> Rent(int size) => size <= MaxPooledBytes ? CodecBuffers.Rent(size) : new NativeBytes(size).Memory;

    internal static void Return(Memory<byte> memory)
    {
        if (MemoryMarshal.TryGetMemoryManager<byte, NativeBytes>(memory, out var native))
        {
            ((IDisposable)native).Dispose();
        }
        else if (MemoryMarshal.TryGetArray<byte>(memory, out var pooled))
        {
            CodecBuffers.Return(pooled.Array!);
        }
    }
}
