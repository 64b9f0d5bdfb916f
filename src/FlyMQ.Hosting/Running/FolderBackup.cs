using FlyMQ.Base.Files;
using FlyMQ.Base.Platforms;
using FlyMQ.Hosting.Options;
using FlyMQ.Security.Audit.Reading;
using FlyMQ.Storage.Backup;

namespace FlyMQ.Hosting.Running;

/// <summary>Copies a single node's data folder, whether its broker runs or not. The copy gets its name when it is whole.</summary>
public static class FolderBackup
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;

    /// <exception cref="IOException">There is no backup. The message says why.</exception>
    /// <exception cref="StartException">The folder has an unknown format.</exception>
    public static void Write(BrokerOptions options, string target)
    {
        var files = OsFiles.Instance;
        var source = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.DataDir));
        target = Path.TrimEndingDirectorySeparator(Path.GetFullPath(target));
        var partial = $"{target}.partial";
        FolderIdentity.RequireKnownFormat(files, source);
        if ((ProblemOfSource(source, options) ?? ProblemOfTarget(source, target, partial)) is { } problem)
        {
            throw new IOException(problem);
        }

        FileRights.CreateFolder(partial, OwnerOnly);
        try
        {
            var sharesDisk = files.FileSystemOf(source) == files.FileSystemOf(partial);
            FolderSnapshot.Copy(files, source, partial, keptFreeBytes: sharesDisk ? options.Storage.MinFreeBytes : 0);
            CopyRights(source, partial);
            CopyRights(Path.Combine(source, "audit"), Path.Combine(partial, "audit"));
            FolderOrigin.MarkBackup(files, partial);
            files.RenameFolder(partial, target);
            files.SyncAll(target);
        }
        finally
        {
            files.DeleteFolder(partial);
        }
    }

    private static string? ProblemOfSource(string source, BrokerOptions options) =>
        !File.Exists(Path.Combine(source, "log-checkpoint"))
            ? $"{source} is no data folder that this user can read. Run this as the broker's user, with its --data_dir or --config."
        : options.Cluster.Nodes.Count > 1 || File.Exists(Path.Combine(source, MergedTrails.AdminUrlFile))
            ? $"{source} belongs to a node of a cluster. Back that up into a bucket with flymq-cli backup now. Or stop all nodes, and copy their folders with cp -a."
        : !File.Exists(Path.Combine(source, "metadata", "raft.log"))
            ? $"{source} has no metadata in this version's format. Stop the broker, and copy the folder with cp -a."
        : null;

    private static string? ProblemOfTarget(string source, string target, string partial) =>
        Path.Exists(target) ? $"{target} exists. Name a new folder."
        : Path.Exists(partial)
            ? $"{partial} belongs to a backup that runs or was interrupted. Delete it, or name another folder."
        : target.StartsWith(source + Path.DirectorySeparatorChar, StringComparison.Ordinal)
            ? $"{target} is inside the data folder. Name a folder elsewhere."
        : null;

    // The password and the trail's signing key stay private in a folder that a group may read.
    private static void CopyRights(string source, string target)
    {
        foreach (var copy in Directory.Exists(target) ? Directory.GetFiles(target) : [])
        {
            if (new FileInfo(Path.Combine(source, Path.GetFileName(copy))) is { Exists: true } original)
            {
                FileRights.Set(copy, original.UnixFileMode);
            }
        }
    }
}
