using FlyMQ.Base.Buffers;

namespace FlyMQ.Base.Platforms;

/// <summary>Zeroed, page-aligned memory outside the heap.</summary>
public interface IPages
{
    /// <summary>True if the parts of <see cref="AllocateHugePage"/> may be freed one by one.</summary>
    bool HasHugePages { get; }

    /// <exception cref="InsufficientMemoryException"/>
    nint Allocate(int bytes);

    /// <summary>Allocates <see cref="HugePage.Bytes"/>, in ordinary pages if the system gives no huge one.</summary>
    /// <exception cref="InsufficientMemoryException"/>
    nint AllocateHugePage();

    void Free(nint address, int bytes);
}
