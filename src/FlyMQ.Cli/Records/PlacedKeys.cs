using FlyMQ.Cli.Commands;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Parsing;
using FlyMQ.Client.Admin;

namespace FlyMQ.Cli.Records;

/// <summary>
/// Remembers the first keys that <c>produce</c> places, and looks for them in the other partitions of a compacted topic.
/// Compaction stays within a partition, so a record elsewhere is neither replaced nor deleted.
/// </summary>
internal sealed class PlacedKeys
{
    /// <summary>Each key takes a search of up to two seconds. Another client's partitioner misplaces most keys, so a few show it.</summary>
    private const int MaxKeys = 5;

    /// <summary>A search's key and partitions stand in its address, of which proxies take 8 KiB.</summary>
    private const int MaxKeyBytes = 1024,
        MaxPartitions = 500;

    private readonly List<(byte[] Key, int Partition)> _keys = [];

    public void Add(ReadOnlySpan<byte> key, int partition)
    {
        if (_keys.Count == MaxKeys || key.Length > MaxKeyBytes)
        {
            return;
        }

        foreach (var known in _keys)
        {
            if (key.SequenceEqual(known.Key))
            {
                return;
            }
        }

        _keys.Add((key.ToArray(), partition));
    }

    /// <returns>A warning about the first key that lives elsewhere; null if none was found.</returns>
    public async Task<string?> WarningAsync(Invocation run)
    {
        try
        {
            var topic = _keys.Count == 0 ? null : await run.Api.GetAsync<TopicInfo>(TopicCommands.PathOf(run));
            if (topic is not { Compacted: true, Partitions: > 1 } || !topic.Operations.Contains("Read"))
            {
                return null;
            }

            foreach (var (key, partition) in _keys)
            {
                if (await FindAsync(run, key, partition, topic.Partitions) is { } found)
                {
                    return WarningOf(key, partition, found.Partition, topic.Partitions);
                }
            }

            return null;
        }
        catch (ApiException error)
        {
            // The records are written, so this is no failure of the command.
            return $"The topic's other partitions could not be searched for these keys. {error.Message}";
        }
    }

    private static async Task<RecordInfo?> FindAsync(Invocation run, byte[] key, int partition, int partitions)
    {
        var others = Partitioner
            .Names.Select(name => Partitioner.OfKey(name, key, partitions))
            .OfType<int>()
            .Union(Enumerable.Range(0, partitions))
            .Where(other => other != partition)
            .Take(MaxPartitions);
        var page = await run.Api.GetAsync<RecordPage>(
            TopicCommands
                .PathOf(run, "records")
                .With("partition", string.Join(',', others))
                .With("key_equals", Convert.ToHexStringLower(key))
                .With("key_as", RecordViews.Hex)
                .With("order", "desc")
                .With("limit", 1)
                .With("max_value_bytes", 0)
        );
        // After a tombstone the key is gone there.
        return page.Records is [{ Value: not null } newest] ? newest : null;
    }

    private static string WarningOf(byte[] key, int chosen, int found, int partitions)
    {
        var option = Array.Find(Partitioner.Names, name => Partitioner.OfKey(name, key, partitions) == found)
            is { } fits
            ? $"--partitioner {fits}"
            : $"--partition {found}";
        return $"The key {RecordBytes.ToText(key).Text} goes to partition {chosen}, but has a record in partition {found}. "
            + $"Compaction neither replaces nor deletes that one. {option} writes there.";
    }
}
