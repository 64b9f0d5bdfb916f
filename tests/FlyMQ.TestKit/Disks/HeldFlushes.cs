using FlyMQ.Base.Files;

namespace FlyMQ.TestKit.Disks;

/// <summary>The operating system's files, with a say before each flush.</summary>
/// <param name="beforeFlush">Given the file's path.</param>
internal sealed class HeldFlushes(Action<string> beforeFlush) : ForwardedFiles
{
    public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
        new HeldFile(base.Open(path, mode, hint), () => beforeFlush(path));

    private sealed class HeldFile(IFile file, Action beforeFlush) : ForwardedFile(file)
    {
        public override void Flush()
        {
            beforeFlush();
            base.Flush();
        }
    }
}
