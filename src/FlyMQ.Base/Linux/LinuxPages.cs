using FlyMQ.Base.Buffers;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Linux;

/// <summary>Page-aligned memory that comes straight from the operating system, and goes back to it when it is freed.</summary>
internal sealed class LinuxPages : IPages
{
    public bool HasHugePages => true;

    /// <exception cref="InsufficientMemoryException"/>
    public nint Allocate(int bytes)
    {
        var address = LibC.Map(0, (nuint)bytes, LibC.ReadAndWritePages, LibC.PrivateMemory, -1, 0);
        return address != -1 ? address : throw new InsufficientMemoryException(LibC.Failure("mmap", $"of {bytes} bytes").Message);
    }

    /// <summary>Maps <see cref="HugePage.Bytes"/>. They are ordinary pages if the system gives no huge one. Their parts may be freed one by one.</summary>
    /// <exception cref="InsufficientMemoryException"/>
    public nint AllocateHugePage()
    {
        // A huge page begins at a multiple of its size. So map twice as much, and free what lies around it.
        var mapped = Allocate(2 * HugePage.Bytes);
        var before = (int)(-mapped & (HugePage.Bytes - 1));
        var page = mapped + before;
        if (before > 0)
        {
            Free(mapped, before);
        }

        Free(page + HugePage.Bytes, HugePage.Bytes - before);
        _ = LibC.AdviseMemory(page, HugePage.Bytes, LibC.WantsHugePages);
        return page;
    }

    public void Free(nint address, int bytes)
    {
        // Unmapping splits a mapping in two, and fails when the process has vm.max_map_count of them. Then only the pages go back.
        if (LibC.Unmap(address, (nuint)bytes) != 0)
        {
            _ = LibC.AdviseMemory(address, (nuint)bytes, LibC.NotNeeded);
        }
    }
}
