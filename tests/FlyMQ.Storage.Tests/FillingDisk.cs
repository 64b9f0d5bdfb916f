using FlyMQ.Base.Files;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Storage.Tests;

/// <summary>The real files, on a disk whose free space a test sets.</summary>
internal sealed class FillingDisk : ForwardedFiles
{
    private Func<long> _free = () => long.MaxValue / 2;

    public long LeastBeforeDeletion { get; private set; } = long.MaxValue;

    public bool RefusesNextSnapshot { get; set; }

    /// <summary>So many bytes are free now. They change with the files in a folder.</summary>
    public void Leave(long bytes, string folder)
    {
        var size = bytes + Used();
        _free = () => size - Used();

        long Used() => new DirectoryInfo(folder).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Length);
    }

    public override long FreeBytes(string path) => _free();

    public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
    {
        if (RefusesNextSnapshot && path.EndsWith(".snapshot", StringComparison.Ordinal))
        {
            RefusesNextSnapshot = false;
            throw new StorageFullException($"No room for {path}.");
        }

        return base.Open(path, mode, hint);
    }

    public override void Delete(string path)
    {
        LeastBeforeDeletion = Math.Min(LeastBeforeDeletion, _free());
        base.Delete(path);
    }
}
