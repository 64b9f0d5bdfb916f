using FlyMQ.Base.Files;
using FlyMQ.TestKit.Disks;

namespace FlyMQ.Storage.Tests;

/// <summary>The real files. A test has something else happen at the moment when a file is opened, or when a folder has another name.</summary>
internal sealed class InterruptedFiles : ForwardedFiles
{
    private string _kind = "";
    private Action? _interruption;

    /// <summary>Runs an action, once, before the next file is opened whose name ends in <paramref name="kind"/>.</summary>
    public void WhenOpened(string kind, Action interruption) => (_kind, _interruption) = (kind, interruption);

    /// <summary>Called after a folder was renamed.</summary>
    public Action FolderRenamed { get; set; } = () => { };

    public override void RenameFolder(string from, string to)
    {
        base.RenameFolder(from, to);
        FolderRenamed();
    }

    public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
    {
        if (path.EndsWith(_kind, StringComparison.Ordinal))
        {
            Interlocked.Exchange(ref _interruption, null)?.Invoke();
        }

        return base.Open(path, mode, hint);
    }
}
