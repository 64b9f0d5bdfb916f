using System.Buffers;
using System.Runtime.InteropServices;

namespace FlyMQ.Records;

/// <summary>Bytes outside of the heap, which go back to the system when they are disposed. A <see cref="Memory{T}"/> of them throws after that. Not thread-safe.</summary>
internal sealed unsafe class NativeBytes(int length) : MemoryManager<byte>
{
    private void* _start = NativeMemory.Alloc((nuint)length);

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
        NativeMemory.Free(_start);
        _start = null;
    }
}
