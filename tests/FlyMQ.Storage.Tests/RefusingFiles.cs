using FlyMQ.Base.Files;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Storage.Tests;

/// <summary>The real files, but calls that the test chooses fail.</summary>
internal sealed class RefusingFiles : ForwardedFiles
{
    /// <summary>Asked with a method's name and its path; true makes the call fail.</summary>
    public Func<string, string, bool> Refuses { get; set; } = (_, _) => false;

    public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
    {
        Check(nameof(Open), path);
        return base.Open(path, mode, hint);
    }

    public override void Rename(string from, string to)
    {
        Check(nameof(Rename), to);
        base.Rename(from, to);
    }

    public override void RenameFolder(string from, string to)
    {
        if (Refuses(nameof(RenameFolder), to))
        {
            throw new StorageFullException($"{nameof(RenameFolder)} {to}: refused by the test");
        }

        base.RenameFolder(from, to);
    }

    public override void DeleteFolder(string path)
    {
        Check(nameof(DeleteFolder), path);
        base.DeleteFolder(path);
    }

    public override void SyncFolder(string path)
    {
        Check(nameof(SyncFolder), path);
        base.SyncFolder(path);
    }

    public override void SyncAll(string path)
    {
        Check(nameof(SyncAll), path);
        base.SyncAll(path);
    }

    private void Check(string method, string path)
    {
        if (Refuses(method, path))
        {
            throw new IOException($"{method} {path}: refused by the test");
        }
    }
}
