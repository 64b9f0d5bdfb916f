using FlyMQ.Base.Files;

namespace FlyMQ.Storage;

/// <summary>The paths of a store's files and folders in a data folder.</summary>
public sealed record StoreFiles(string Checkpoint, string CleanShutdown, string Starts, string Topics, string Journal)
{
    /// <summary>Moves them all into a new folder, so that the next store begins empty. Durable when it returns.</summary>
    public void MoveTo(IFiles files, string folder)
    {
        files.CreateFolder(folder);
        foreach (var path in (ReadOnlySpan<string>)[Topics, Journal, Starts, CleanShutdown, Checkpoint])
        {
            var target = Path.Combine(folder, Path.GetFileName(path));
            if (files.FolderExists(path))
            {
                files.MoveFolder(path, target);
            }
            else if (files.FileExists(path))
            {
                files.Rename(path, target);
            }
        }

        files.SyncFolder(folder);
        files.SyncFolder(Path.GetDirectoryName(Checkpoint)!);
    }
}
