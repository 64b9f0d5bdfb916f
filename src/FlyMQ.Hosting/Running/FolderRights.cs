using FlyMQ.Base.Files;
using FlyMQ.Base.Platforms;
using FlyMQ.Hosting.Options;

namespace FlyMQ.Hosting.Running;

/// <summary>The rights of the machine's other users to the data folder.</summary>
public static class FolderRights
{
    private const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;

    /// <summary>The folders with records, credentials and the audit trail.</summary>
    private static readonly string[] Confidential = ["topics", "journal", "metadata", "audit"];

    /// <summary>Creates a data folder that is closed to others, or closes an empty one. One with data stays as it is.</summary>
    public static void Create(string folder)
    {
        var entries = FileRights.CreateFolder(folder, OsFiles.ClosedToOthers).EnumerateFileSystemInfos();
        if (entries.All(entry => entry.Name == "lost+found"))
        {
            try
            {
                Close(folder);
            }
            catch (Exception e) when (e is UnauthorizedAccessException or IOException)
            {
                // A volume may belong to root, or have no rights. The folders in it are closed, or WarningOf names them.
            }
        }
    }

    /// <summary>The files in a folder that this user cannot enter would count as lost, so such a folder stops the start.</summary>
    /// <exception cref="UnauthorizedAccessException">This user may not use the metadata, the journal or a partition.</exception>
    public static void RequireUsable(string folder)
    {
        if (Platform.IsPortable || Environment.IsPrivilegedProcess)
        {
            return;
        }

        var topics = Path.Combine(folder, "topics");
        Require([Path.Combine(folder, "metadata"), Path.Combine(folder, "journal"), topics]);
        // Other tools put folders there too, such as lost+found.
        Require(
            Directory.Exists(topics)
                ? Directory.EnumerateDirectories(topics, "*-*").Where(path => char.IsAsciiDigit(path[^1]))
                : []
        );

        static void Require(IEnumerable<string> paths)
        {
            if (paths.FirstOrDefault(Platform.Files.IsDenied) is { } denied)
            {
                throw new UnauthorizedAccessException($"{denied}: Permission denied");
            }
        }
    }

    /// <summary>Lets a group read the audit trail, and nothing more than it could before.</summary>
    /// <exception cref="StartException">There is no such group, or the broker may not give it the trail.</exception>
    public static void ShareTrail(string folder, string trail, string group)
    {
        try
        {
            OsFiles.Instance.CreateFolder(trail);
            Platform.Files.GiveToGroup(trail, group);
            // New files then belong to the group, too.
            FileRights.Set(trail, OsFiles.ClosedToOthers | UnixFileMode.SetGroup);
            if (!OthersMayEnter(folder))
            {
                // The group has to pass through. The folder keeps its own group, which systemd would set back.
                Directory.GetFileSystemEntries(folder).Where(Path.Exists).ToList().ForEach(CloseIfOwn);
                FileRights.Set(folder, FileRights.Of(folder) | UnixFileMode.OtherExecute);
            }
        }
        catch (Exception e) when (e is UnauthorizedAccessException or IOException)
        {
            throw new StartException(
                $"The group {group} ({AuditKeys.Group}) cannot be given {trail}: {e.Message.TrimEnd('.')}. "
                    + "The broker's user has to own the data folder, and has to be in the group.",
                e
            );
        }
    }

    /// <returns>Null if no other user can reach records, credentials or the audit trail.</returns>
    public static string? WarningOf(string folder) =>
        OthersMayEnter(folder)
        && Confidential.Where(name => OthersMayEnter(Path.Combine(folder, name))).ToList() is [_, ..] open
            ? $"Every user of this machine can read {string.Join(", ", open)} in the data folder. "
                + $"Close it with: chmod o-rwx {folder}. A program that ships the audit trail then needs {AuditKeys.Group}."
            : null;

    private static bool OthersMayEnter(string folder) =>
        Directory.Exists(folder) && FileRights.Of(folder).HasFlag(UnixFileMode.OtherExecute);

    private static void CloseIfOwn(string path)
    {
        try
        {
            Close(path);
        }
        catch (Exception e)
            when (e is UnauthorizedAccessException or IOException && !Confidential.Contains(Path.GetFileName(path)))
        {
            // Another user or the file system has put it there, and has chosen its rights.
        }
    }

    private static void Close(string path)
    {
        if (FileRights.Of(path) is var mode && (mode & Others) != 0)
        {
            FileRights.Set(path, mode & ~Others);
        }
    }
}
