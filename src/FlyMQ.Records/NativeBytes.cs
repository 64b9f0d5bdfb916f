using System.Buffers;
using System.Runtime.InteropServices;

namespace FlyMQ.Records;

/// <summary>Bytes outside of the heap, which go back to the system when they are disposed. A <see cref="Memory{T}"/> of them throws after that. Not thread-safe.</summary>
internal sealed unsafe class NativeBytes(int length) : MemoryManager<byte>
{
    [ThreadStatic]
    private static long t_allocated, t_freed;

    private void* _start = Allocate(length);

    /// <summary>The bytes that this thread has allocated since it began. The heap's counters do not include them.</summary>
    public static long AllocatedByThread => t_allocated;

    /// <summary>The bytes that this thread has allocated, less those that it has freed. No collector finds a leak here.</summary>
    public static long HeldByThread => t_allocated - t_freed;

    public override Span<byte> GetSpan()
    {
        ObjectDisposedException.ThrowIf(_start is null, this);
        return new Span<byte>(_start, length);
    }

    public override MemoryHandle Pin(int elementIndex = 0)
    {
        fixed (byte* element = GetSpan()[elementIndex..])
        {
            return new MemoryHandle(element);
        }
    }

    public override void Unpin()
    {
    }

    protected override void Dispose(bool disposing)
    {
        t_freed += _start is null ? 0 : length;
        NativeMemory.Free(_start);
        _start = null;
    }

    private static void* Allocate(int length)
    {
        var start = NativeMemory.Alloc((nuint)length);
        t_allocated += length;
        return start;
    }
}
