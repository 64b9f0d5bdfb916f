using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Commands;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Records;

/// <summary>
/// Looks for the keys that <c>produce</c> places in the other partitions of a compacted topic, warns before the
/// first is written, and counts them. Compaction stays within a partition, so a record elsewhere is neither replaced nor deleted.
/// </summary>
internal sealed class PlacedKeys(Invocation run, Action<string> warn)
{
    /// <summary>All keys are compared with the newest records. So many also get a search, of up to two seconds.</summary>
    private const int SearchedKeys = 5;

    /// <summary>A search's key and partitions stand in its address, of which proxies take 8 KiB.</summary>
    private const int MaxKeyBytes = 1024,
        MaxPartitions = 500;

    /// <summary>The broker reads the values too, and nobody waits for gigabytes of them.</summary>
    private const long MaxScannedBytes = 256 << 20;

    private readonly List<(byte[] Key, int Partition)> _keys = [];

    /// <summary>The keys that live in another partition. Each is among the newest records, or was searched for.</summary>
    private readonly HashSet<(string?, string?)> _strays = [];

    /// <summary>The partitions in which the keys of the newest records live. Null before the first check.</summary>
    private ILookup<(string?, string?), int>? _homes;
    private int _partitions,
        _searches;
    private bool _isDone;

    public void Add(ReadOnlySpan<byte> key, int partition)
    {
        if (!_isDone)
        {
            _keys.Add((key.ToArray(), partition));
        }
    }

    /// <summary>Checks the keys that were added since the last call.</summary>
    public async Task CheckAsync()
    {
        try
        {
            if (_keys.Count > 0)
            {
                await CompareAsync();
            }
        }
        catch (ApiException error)
        {
            // The records can be written without the check.
            _isDone = true;
            warn($"The topic's other partitions could not be searched for these keys. {error.Message}");
        }

        _keys.Clear();
    }

    /// <summary>Says how many keys were found, if the warning has not named them all.</summary>
    public void TellCount()
    {
        if (_strays.Count > 1)
        {
            warn($"At least {Words.Count(_strays.Count, "key")} of this input have a record in another partition.");
        }
    }

    private async Task CompareAsync()
    {
        if (_homes is null)
        {
            var topic = await run.Api.GetAsync<TopicInfo>(TopicCommands.PathOf(run));
            if (topic is not { Compacted: true, Partitions: > 1 } || !topic.Operations.Contains("Read"))
            {
                _isDone = true;
                return;
            }

            (_homes, _partitions) = (await HomesAsync(), topic.Partitions);
        }

        foreach (var (key, partition) in _keys)
        {
            foreach (var home in _homes[RecordBytes.ToText(key)].Where(home => home != partition))
            {
                AddStray(key, partition, home);
            }
        }

        var searchable = _keys.Where(k => k.Key.Length <= MaxKeyBytes).DistinctBy(k => Convert.ToHexString(k.Key));
        foreach (var (key, partition) in searchable.Take(SearchedKeys - _searches))
        {
            _searches++;
            if (
                !_strays.Contains(RecordBytes.ToText(key))
                && await FindAsync(run, key, partition, _partitions) is { } found
            )
            {
                AddStray(key, partition, found.Partition);
            }
        }
    }

    private void AddStray(byte[] key, int chosen, int found)
    {
        if (_strays.Add(RecordBytes.ToText(key)) && _strays.Count == 1)
        {
            warn(WarningOf(key, chosen, found, _partitions));
        }
    }

    private async Task<ILookup<(string?, string?), int>> HomesAsync()
    {
        var path = TopicCommands.PathOf(run, "records").With("order", "desc").With("max_value_bytes", 0);
        List<RecordInfo> records = [];
        RecordPage? page = null;
        var bytes = 0L;
        do
        {
            page = await run.Api.GetAsync<RecordPage>(
                path.With("limit", AdminCalls.MaxPerPage - records.Count).With("cursor", page?.Next)
            );
            records.AddRange(page.Records.Select(record => record with { Headers = [] }));
            bytes += page.ScannedBytes;
            // With an offline partition, the pages have no end.
        } while (
            page is { End: false, ScannedRecords: > 0 }
            && records.Count < AdminCalls.MaxPerPage
            && bytes < MaxScannedBytes
        );

        return records
            .DistinctBy(record => (record.Key, record.KeyEncoding, record.Partition))
            .Where(newest => newest.Value is not null)
            .ToLookup(record => (record.Key, record.KeyEncoding), record => record.Partition);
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
