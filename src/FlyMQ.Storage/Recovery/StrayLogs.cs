using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// Logs that the cluster's metadata does not know: a folder that was restored beside older metadata has them. Their folders stay among the topics under another
/// name (<c>TOPIC-PARTITION.TOPICID-stray</c>) and are neither opened nor deleted. Each has its part of the checkpoint in it, so that it comes back as it was.
/// </summary>
public sealed class StrayLogs(IFiles files, string topicsPath)
{
    private int _count;
    private long _renamesBegun;
    private long _renamesEnded;

    /// <summary>If this equals an earlier <see cref="RenamesEnded"/>, no folder was set aside or brought back in between.</summary>
    public long RenamesBegun => Interlocked.Read(ref _renamesBegun);

    public long RenamesEnded => Interlocked.Read(ref _renamesEnded);

    public int Count => Volatile.Read(ref _count);

    /// <summary>Start. Counts a folder if it is a stray's.</summary>
    /// <returns>False when it is not.</returns>
    public bool Found(string folderName)
    {
        if (!folderName.EndsWith(LogFileNames.StraySuffix, StringComparison.Ordinal))
        {
            return false;
        }

        _count++;
        return true;
    }

    public string PathOf(string topic, TopicIdPartition id) => Path.Combine(topicsPath, LogFileNames.LeavingFolder(topic, id, LogFileNames.StraySuffix));

    public bool Has(string topic, TopicIdPartition id) => Count > 0 && files.FolderExists(PathOf(topic, id));

    /// <summary>Renames a log's folder. Everything the log holds must be in its segments and flushed. Durable when it returns.</summary>
    /// <exception cref="IOException">The folder has kept its name.</exception>
    public void SetAside(PartitionLog log, LogCheckpoint checkpoint)
    {
        var fences = log.LastingFence is { } fence ? new Dictionary<TopicIdPartition, string> { [log.Id] = fence } : [];
        StoreCheckpoint.Write(files, log.Folder, new StoreCheckpoint(0, 0, new Dictionary<TopicIdPartition, LogCheckpoint> { [log.Id] = checkpoint }, fences));
        Rename(() => log.Files.Rename(PathOf(log.Topic, log.Id), files.MoveFolder));
        Interlocked.Increment(ref _count);
        files.SyncFolder(topicsPath);
    }

    /// <summary>Start. Renames a folder that does not say whose it is. Durable when it returns.</summary>
    /// <returns>Its new path.</returns>
    public string SetAsideNameless(string folder, string topic, int partition)
    {
        // A log that has just come back is named in its own checkpoint. Any other gets an id that no topic has.
        var path = StoreCheckpoint.Read(files, folder).Logs.Keys
            .Concat(Enumerable.Range(0, int.MaxValue).Select(number => new TopicIdPartition(new Guid(number, 0, 0, new byte[8]), partition)))
            .Select(id => PathOf(topic, id))
            .First(each => !files.FolderExists(each));
        files.MoveFolder(folder, path);
        _count++;
        files.SyncFolder(topicsPath);
        return path;
    }

    /// <summary>Gives a log's folder its name back. Durable when it returns.</summary>
    /// <returns>False when no log of this partition was set aside.</returns>
    public bool TryBringBack(string topic, TopicIdPartition id, string folder)
    {
        if (!Has(topic, id))
        {
            return false;
        }

        PartitionMetadataFile.Mend(files, PathOf(topic, id), id.TopicId);
        Rename(() => files.MoveFolder(PathOf(topic, id), folder));
        Interlocked.Decrement(ref _count);
        files.SyncFolder(topicsPath);
        return true;
    }

    /// <summary>The part of the checkpoint that a log brought back with it, and the reason why it is fenced; <see cref="LogCheckpoint.Empty"/> when it has none.</summary>
    public (LogCheckpoint Checkpoint, string? Fence) CheckpointIn(string folder, TopicIdPartition id)
    {
        var checkpoint = StoreCheckpoint.Read(files, folder);
        return (checkpoint.Logs.GetValueOrDefault(id, LogCheckpoint.Empty), checkpoint.Fences.GetValueOrDefault(id));
    }

    /// <summary>Removes it once the store's own checkpoint knows the log.</summary>
    public void ForgetCheckpointIn(string folder) => files.Delete(Path.Combine(folder, StoreCheckpoint.FileName));

    private void Rename(Action rename)
    {
        Interlocked.Increment(ref _renamesBegun);
        try
        {
            rename();
        }
        finally
        {
            Interlocked.Increment(ref _renamesEnded);
        }
    }
}
