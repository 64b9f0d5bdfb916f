using FlyMQ.Base.Platforms;
using Microsoft.Win32.SafeHandles;

namespace FlyMQ.Base.Buffers;

/// <summary>
/// A buffer for writes past the page cache. It asks Linux for a transparent huge page. The disk then gets a MiB as one stretch of memory, and not as 256 scattered pages
/// (docs/decisions/0023).
/// </summary>
public sealed class HugePage : SafeHandleZeroOrMinusOneIsInvalid
{
    public const int Bytes = 2 << 20;

    /// <exception cref="InsufficientMemoryException"/>
    public HugePage()
        : base(ownsHandle: true) => SetHandle(Platform.Pages.AllocateHugePage());

    /// <summary>Valid while this object is referenced and not disposed.</summary>
    public unsafe Span<byte> Span => IsClosed ? throw new ObjectDisposedException(nameof(HugePage)) : new((void*)handle, Bytes);

    protected override bool ReleaseHandle()
    {
        Platform.Pages.Free(handle, Bytes);
        return true;
    }
}
