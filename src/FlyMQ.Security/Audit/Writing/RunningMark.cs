using FlyMQ.Base.Files;

namespace FlyMQ.Security.Audit.Writing;

/// <summary>
/// An empty file that exists from the start of a trail to its clean end. A start that finds it knows that a change may lack its line. The last line cannot tell that: a kill may come
/// before a process has written any. One thread at a time.
/// </summary>
internal sealed class RunningMark(IFiles files, string folder)
{
    private readonly string _path = Path.Combine(folder, TrailNames.Running);
    private bool _isSet;

    public static AuditEvent UncleanEvent { get; } = new(AuditType.TrailRepair, AuditOrigin.Broker, "AuditTrail:" + TrailNames.Current, "Recover")
    {
        Error = "The trail did not end cleanly. A change from before this start may lack its line.",
    };

    public bool Exists => files.FileExists(_path);

    /// <summary>Creates the mark and its folder if they are missing. An operator may have removed the folder to free the disk.</summary>
    /// <exception cref="IOException">The disk refuses the file. The next call tries again.</exception>
    public void Set()
    {
        _isSet &= Exists;
        if (!_isSet)
        {
            files.CreateFolder(folder);
            files.Open(_path, FileOpenMode.OpenOrCreate).Dispose();
            files.SyncFolder(folder);
            _isSet = true;
        }
    }

    public void Remove()
    {
        files.Delete(_path);
        files.SyncFolder(folder);
    }
}
