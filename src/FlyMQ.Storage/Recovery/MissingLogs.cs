using FlyMQ.Records;
using FlyMQ.Storage.Logs;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// Expected logs whose lack is no damage to single partitions: no log has a folder, as when the disk of the topics is not mounted, or another topic's folder has their place.
/// Used by the thread that opens the store.
/// </summary>
/// <param name="folders">Knows where the folders belong.</param>
/// <param name="found">The logs that are there.</param>
internal sealed class MissingLogs(LogFolders folders, IEnumerable<PartitionLog> found)
{
    private readonly Dictionary<TopicIdPartition, string> _topics = [];

    public void Add(string topic, TopicIdPartition id) => _topics[id] = topic;

    /// <exception cref="IOException">A log is missing. The message says what to do.</exception>
    public void RequireNone()
    {
        if (_topics.Count == 0)
        {
            return;
        }

        var paths = _topics.Select(log => folders.PathOf(log.Value, log.Key.Partition)).Order(StringComparer.Ordinal).ToList();
        if (paths.Intersect(found.Select(log => log.Folder)).FirstOrDefault() is { } taken)
        {
            throw new IOException($"{taken} belongs to another topic of this name than the metadata says. No record was deleted. Restore the whole data folder from one backup.");
        }

        var commands = _topics.GroupBy(log => (log.Key.TopicId, Name: log.Value), log => log.Key.Partition)
            .Select(topic => PartitionMetadataFile.CommandToCreate(folders.PathOf(topic.Key.Name, 0)[..^1], topic.Key.TopicId, topic.Order()));
        throw new IOException(
            $"A log that has had records is not in {paths[0]}.{(paths.Count > 1 ? $" In all, {paths.Count} such logs are missing." : "")} No record was deleted. Bring the folders back, or mount their disk. "
            + $"If you start without the folders, partitions that had segments stay fenced until their topics are deleted. To do so, run: {string.Join("; ", commands)}");
    }
}
