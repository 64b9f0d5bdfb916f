using System.Collections.Concurrent;
using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Base.Platforms;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Logs;

/// <summary>
/// Makes and deletes the folders of logs. What it makes is on disk when it returns. The folders of one topic are made and deleted one after the other.
/// </summary>
internal sealed class LogFolders(IFiles files, string topicsPath, StorageEvents events)
{
    // Owned by the settler. A power loss may still give these folders their old names back, so nothing in them is deleted yet.
    private readonly List<string> _renamed = [];

    // Folders of deleted logs that could neither be renamed nor deleted, with the names that they should have. The settler alone changes them and these folders.
    private readonly ConcurrentDictionary<string, string> _stuck = new(StringComparer.Ordinal);

    /// <summary>Settler. True when <see cref="DeleteLeft"/> has something to do.</summary>
    public bool HasLeft => _renamed.Count > 0 || !_stuck.IsEmpty;

    public string PathOf(string topic, int partition) => Path.Combine(topicsPath, string.Create(CultureInfo.InvariantCulture, $"{topic}-{partition}"));

    /// <summary>The folder of a deleted log that still has the name of one of these partitions; null when all names are free.</summary>
    public string? StuckFolderOf(string topic, IEnumerable<TopicIdPartition> ids) =>
        _stuck.IsEmpty ? null : ids.Select(id => PathOf(topic, id.Partition)).FirstOrDefault(_stuck.ContainsKey);

    public void Make(string folder, Guid topicId)
    {
        try
        {
            files.CreateFolder(folder);
            PartitionMetadataFile.Write(files, folder, topicId);
        }
        catch (IOException)
        {
            Undo(folder);
            throw;
        }
    }

    /// <summary>Makes those folders of a topic's partitions that are not there yet, with one flush for all.</summary>
    /// <returns>The partitions whose folders were made.</returns>
    public HashSet<TopicIdPartition> MakeTogether(string topic, IEnumerable<TopicIdPartition> ids)
    {
        var missing = new HashSet<TopicIdPartition>();
        foreach (var id in ids)
        {
            var folder = PathOf(topic, id.Partition);
            RemoveUnfinished(folder);
            if (!files.FolderExists(folder))
            {
                missing.Add(id);
            }
        }

        try
        {
            PartitionMetadataFile.CreateWithFolders(files, [.. missing.Select(id => (PathOf(topic, id.Partition), id.TopicId))]);
        }
        catch (IOException)
        {
            foreach (var id in missing)
            {
                Undo(PathOf(topic, id.Partition));
            }

            throw;
        }

        return missing;
    }

    /// <summary>
    /// Removes a folder without <c>partition.metadata</c>, which an interrupted creation has left. A log takes records only after that file is on disk, so the folder holds none.
    /// </summary>
    /// <exception cref="IOException">The folder does have records. It is left for a person to see.</exception>
    public void RemoveUnfinished(string folder)
    {
        if (!files.FolderExists(folder) || files.FileExists(Path.Combine(folder, LogFileNames.PartitionMetadata)))
        {
            return;
        }

        if (HasRecords(folder))
        {
            throw new IOException($"{folder} has records but no {LogFileNames.PartitionMetadata}. Nothing was changed.");
        }

        files.DeleteFolder(folder);
        events.UnfinishedLogRemoved(folder);
    }

    public bool HasRecords(string folder) => files.List(folder).Any(e => e.Length > 0 && LogFolderNames.IsForRecords(e));

    /// <summary>Settler. Gives the folders of deleted logs another name, so that the next start knows what they are. <see cref="FileRemovals"/> removes them.</summary>
    /// <returns>The folders that are left to delete, also of earlier deletions.</returns>
    /// <exception cref="IOException">The new names may not be on disk.</exception>
    public List<string> RenameDeleted(List<PartitionLog> logs)
    {
        foreach (var log in logs)
        {
            var (folder, gone) = (log.Folder, Path.Combine(topicsPath, LogFileNames.LeavingFolder(log.Topic, log.Id, LogFileNames.DeletedSuffix)));
            try
            {
                if (log.IsAbsent && !files.FolderExists(folder))
                {
                    log.Settled.Forget(folder);
                }
                else if (TryRename(() => log.Files.Rename(gone, files.RenameFolder)))
                {
                    log.Settled.Forget(gone);
                    _renamed.Add(gone);
                }
                else
                {
                    // Looking into the folder needs a file handle, and the log's own files may have the last ones.
                    log.Settled.Forget(folder);
                    log.Files.MoveTo(gone);
                    DeleteInPlace(folder);
                }
            }
            catch (IOException e)
            {
                // The log belongs to no topic any more. Its folder is deleted later, because the next topic of this name needs the place.
                log.Settled.Forget(folder);
                _stuck[folder] = gone;
                events.CannotDelete(folder, e.Message);
            }

            // A slow reader may still have a segment whose files are deleted after it. Their names may belong to the next log of this name by then, but this folder's name is never used again.
            log.Files.MoveTo(gone);
        }

        return SyncRenamed();
    }

    /// <summary>Settler. Tries again what earlier deletions could not do.</summary>
    /// <returns>The folders that are left to delete.</returns>
    /// <exception cref="IOException">The new names may not be on disk. The next call tries the same folders again.</exception>
    public List<string> DeleteLeft()
    {
        foreach (var (folder, gone) in _stuck)
        {
            try
            {
                if (TryRename(() => files.RenameFolder(folder, gone)))
                {
                    _renamed.Add(gone);
                }
                else
                {
                    DeleteInPlace(folder);
                }

                _stuck.TryRemove(folder, out _);
            }
            catch (IOException)
            {
                // The deletion has logged the reason. The next call tries again.
            }
        }

        return SyncRenamed();
    }

    private List<string> SyncRenamed()
    {
        files.SyncFolder(topicsPath);
        List<string> folders = [.. _renamed];
        _renamed.Clear();
        return folders;
    }

    private void Undo(string folder)
    {
        try
        {
            // This needs no file handle. If the folder cannot be deleted, the next creation finds it unfinished.
            files.Delete(Path.Combine(folder, LogFileNames.PartitionMetadata));
            files.DeleteFolder(folder);
        }
        catch (IOException e)
        {
            events.CannotDelete(folder, e.Message);
        }
    }

    // False on a full disk: a new name may need a block, and removing files needs none. False also in a lower layer of overlayfs, which renames no folder.
    private static bool TryRename(Action rename)
    {
        try
        {
            rename();
            return true;
        }
        catch (IOException e) when (e is StorageFullException || SystemErrors.IsCrossDevice(e))
        {
            return false;
        }
    }

    private void DeleteInPlace(string folder)
    {
        // The records go first: a start keeps a folder that has records and no metadata.
        foreach (var entry in files.List(folder).Where(LogFolderNames.IsForRecords))
        {
            files.Delete(Path.Combine(folder, entry.Name));
        }

        files.SyncFolder(folder);
        files.DeleteFolder(folder);
    }
}
