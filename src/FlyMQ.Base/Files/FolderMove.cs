using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Files;

/// <summary>Renames a folder also where overlayfs refuses that, because a lower layer has it. Files can be renamed there.</summary>
public static class FolderMove
{
    /// <summary>Marks a target that an interrupted move has left. The next call goes on with it.</summary>
    private const string Unfinished = ".moving";

    /// <summary>Durable once the caller has synced the parents.</summary>
    public static void MoveFolder(this IFiles files, string from, string to)
    {
        var marker = Path.Combine(to, Unfinished);
        if (!files.FileExists(marker))
        {
            if (TryRename(files, from, to))
            {
                return;
            }

            files.CreateFolder(to);
            files.Open(marker, FileOpenMode.OpenOrCreate).Dispose();
            files.SyncFolder(to);
        }

        foreach (var entry in files.List(from))
        {
            Action<string, string> move = entry.IsFolder ? files.MoveFolder : files.Rename;
            move(Path.Combine(from, entry.Name), Path.Combine(to, entry.Name));
        }

        files.SyncFolder(to);
        files.DeleteFolder(from);
        files.Delete(marker);
    }

    private static bool TryRename(IFiles files, string from, string to)
    {
        try
        {
            files.RenameFolder(from, to);
            return true;
        }
        // Another disk gives the same error, and its files would have to be copied.
        catch (IOException e)
            when (SystemErrors.IsCrossDevice(e)
                && files.FileSystemOf(from) == files.FileSystemOf(Path.GetDirectoryName(to)!)
            )
        {
            return false;
        }
    }
}
