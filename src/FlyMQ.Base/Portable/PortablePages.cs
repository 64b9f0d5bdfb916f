using System.Runtime.InteropServices;
using FlyMQ.Base.Buffers;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Portable;

internal sealed unsafe class PortablePages : IPages
{
    public bool HasHugePages => false;

    public nint Allocate(int bytes)
    {
        try
        {
            var memory = NativeMemory.AlignedAlloc((nuint)bytes, (nuint)Environment.SystemPageSize);
            NativeMemory.Clear(memory, (nuint)bytes);
            return (nint)memory;
        }
        catch (OutOfMemoryException e)
        {
            throw new InsufficientMemoryException($"The system has refused {bytes} bytes.", e);
        }
    }

    public nint AllocateHugePage() => Allocate(HugePage.Bytes);

    public void Free(nint address, int bytes) => NativeMemory.AlignedFree((void*)address);
}
