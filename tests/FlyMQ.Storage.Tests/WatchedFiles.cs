using FlyMQ.Base.Files;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Storage.Tests;

/// <summary>The operating system's files. The test is told before a file or folder is opened, read, changed, flushed or closed.</summary>
internal sealed class WatchedFiles : ForwardedFiles
{
    /// <summary>Gets the name of the method and the path.</summary>
    public Action<string, string> Before { get; set; } = (_, _) => { };

    public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
    {
        Before(nameof(Open), path);
        return new WatchedFile(base.Open(path, mode, hint), call => Before(call, path));
    }

    public override void Rename(string from, string to)
    {
        Before(nameof(Rename), from);
        base.Rename(from, to);
    }

    public override void RenameFolder(string from, string to)
    {
        Before(nameof(RenameFolder), from);
        base.RenameFolder(from, to);
    }

    public override void Delete(string path)
    {
        Before(nameof(Delete), path);
        base.Delete(path);
    }

    public override void DeleteFolder(string path)
    {
        Before(nameof(DeleteFolder), path);
        base.DeleteFolder(path);
    }

    public override IReadOnlyList<FolderEntry> List(string path)
    {
        Before(nameof(List), path);
        return base.List(path);
    }

    public override void SyncFolder(string path)
    {
        Before(nameof(SyncFolder), path);
        base.SyncFolder(path);
    }

    public override void SyncAll(string path)
    {
        Before(nameof(SyncAll), path);
        base.SyncAll(path);
    }

    private sealed class WatchedFile(IFile file, Action<string> before) : ForwardedFile(file)
    {
        public override int Read(Span<byte> destination, long position)
        {
            before(nameof(Read));
            return base.Read(destination, position);
        }

        public override void Write(ReadOnlySpan<byte> source, long position)
        {
            before(nameof(Write));
            base.Write(source, position);
        }

        public override void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
        {
            before(nameof(Write));
            base.Write(sources, position);
        }

        public override void Truncate(long length)
        {
            before(nameof(Truncate));
            base.Truncate(length);
        }

        public override void Flush()
        {
            before(nameof(Flush));
            base.Flush();
        }

        public override void Dispose()
        {
            before(nameof(Dispose));
            base.Dispose();
        }
    }
}
