using System.Buffers;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Storage.Journal;

/// <summary>
/// Page-aligned native memory that the journal is written from. It is also the tail of the partitions whose batches lie in it. References are counted: one
/// for the journal while it still fills or writes the chunk, one for each batch that is not settled, one for each read under way.
/// </summary>
/// <param name="pool">Gets the chunk when its last reference is released.</param>
/// <param name="address">Mapped memory, which the chunk owns. It is not from the C library, which would keep a freed chunk once more, in each thread's arena.</param>
/// <param name="size">Whole pages.</param>
public sealed unsafe class Chunk(ChunkPool pool, nint address, int size) : MemoryManager<byte>
{
    private readonly byte* _memory = (byte*)address;
    private int _references = 1;

    public int Size => size;

    public override Span<byte> GetSpan() => new(_memory, size);

    public Span<byte> Span(int position, int length) => new Span<byte>(_memory, size).Slice(position, length);

    public void Retain() => Interlocked.Increment(ref _references);

    public void Release()
    {
        if (Interlocked.Decrement(ref _references) == 0)
        {
            pool.Return(this);
        }
    }

    /// <summary>By the pool: one reference again.</summary>
    public void Revive() => _references = 1;

    public override MemoryHandle Pin(int elementIndex = 0) => new(_memory + elementIndex);

    public override void Unpin()
    {
    }

    /// <summary>Called by the pool when it does not keep the chunk.</summary>
    public void Free() => Platform.Pages.Free((nint)_memory, size);

    protected override void Dispose(bool disposing)
    {
    }
}
