using FlyMQ.Base.Files;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Storage.Tests;

/// <summary>A volume that can lose producer snapshots in their flush. As on Linux, such a file looks whole until its pages are dropped.</summary>
internal sealed class ThinVolume : ForwardedFiles
{
    private readonly HashSet<string> _lost = [];

    /// <summary>Null while flushes succeed.</summary>
    public Func<IOException>? FlushError { get; set; }

    public Action? BeforeNextRead { get; set; }

    public int Drops { get; private set; }

    public static IOException NoSpace() => new StorageFullException("No space left on device");

    public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
        path.EndsWith(".snapshot", StringComparison.Ordinal) ? new Snapshot(base.Open(path, mode, hint), path, this) : base.Open(path, mode, hint);

    private sealed class Snapshot(IFile file, string path, ThinVolume volume) : ForwardedFile(file)
    {
        public override int Read(Span<byte> destination, long position)
        {
            (var before, volume.BeforeNextRead) = (volume.BeforeNextRead, null);
            before?.Invoke();
            return base.Read(destination, position);
        }

        public override void Flush()
        {
            // Linux reports the error once.
            if (volume.FlushError is { } error && volume._lost.Add(path))
            {
                throw error();
            }
        }

        public override void DropFromCache(long position, long length)
        {
            volume.Drops++;
            if (volume._lost.Remove(path))
            {
                File.WriteAllBytes(path, new byte[Length]);
            }
        }
    }
}
