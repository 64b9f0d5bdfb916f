using FlyMQ.Base.Files;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Security.Tests.Audit;

/// <summary>A disk on which the trail's writer waits until the test lets it go on. It can refuse the trail's file, too.</summary>
internal sealed class HeldDisk : ForwardedFiles
{
    private readonly TaskCompletionSource _released = new();
    private volatile bool _isFull;

    public bool IsFull
    {
        get => _isFull;
        set => _isFull = value;
    }

    public void Release() => _released.TrySetResult();

    public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
    {
        if (Path.GetFileName(path) == "audit.log")
        {
            _released.Task.Wait();
            if (_isFull)
            {
                throw new StorageFullException("The disk is full.");
            }
        }

        return base.Open(path, mode, hint);
    }
}
