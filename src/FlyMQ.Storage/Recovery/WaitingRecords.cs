using System.Collections.Concurrent;
using System.Globalization;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage.Recovery;

/// <summary>
/// The journal's records of logs whose folders a start could not open. They wait in <c>waiting-TOPICID-PARTITION-N</c> in the
/// data folder for the start that can. N is the journal's number of the first record. <see cref="JournalSalvage"/> writes them.
/// </summary>
internal sealed class WaitingRecords(IFiles files, string dataDir)
{
    private const string Prefix = "waiting-",
        Unfinished = "new";
    private const int ReadAhead = 1 << 20;

    private readonly ConcurrentDictionary<TopicIdPartition, List<string>> _paths = [];

    public ICollection<TopicIdPartition> Logs => _paths.Keys;

    /// <param name="sequence">Null for the file that is being written.</param>
    public string PathOf(TopicIdPartition id, long? sequence) =>
        Path.Combine(
            dataDir,
            string.Create(
                CultureInfo.InvariantCulture,
                $"{Prefix}{id.TopicId:N}-{id.Partition}-{sequence?.ToString("D20", CultureInfo.InvariantCulture) ?? Unfinished}"
            )
        );

    /// <summary>Start. Lists the files, and deletes the unfinished ones, whose records the journal still has.</summary>
    public void Find()
    {
        _paths.Clear();
        foreach (var (name, _, _) in files.List(dataDir).OrderBy(entry => entry.Name, StringComparer.Ordinal))
        {
            if (
                !name.StartsWith(Prefix, StringComparison.Ordinal)
                || name.Split('-') is not [_, var topic, var partition, var number]
                || !Guid.TryParseExact(topic, "N", out var topicId)
                || !int.TryParse(partition, NumberStyles.None, CultureInfo.InvariantCulture, out var index)
            )
            {
                continue;
            }

            if (number == Unfinished)
            {
                files.Delete(Path.Combine(dataDir, name));
            }
            else
            {
                _paths.GetOrAdd(new TopicIdPartition(topicId, index), _ => []).Add(Path.Combine(dataDir, name));
            }
        }
    }

    public bool Has(TopicIdPartition id) => _paths.ContainsKey(id);

    /// <summary>Start. Gives a log its records, in the journal's order. A damaged file fences it for good.</summary>
    public void Replay(PartitionLog log, Action<JournalRecord, ReadOnlySpan<byte>> apply)
    {
        if (_paths[log.Id].Find(path => !TryReplay(path, apply)) is { } damaged)
        {
            var reason = $"{damaged} is damaged, and has its latest records. Nothing was deleted.";
            log.LastingFence ??= reason;
            log.Freeze(reason);
        }
    }

    /// <summary>Durable when it returns, so that no later log with the same id gets the records.</summary>
    public void Delete(IEnumerable<TopicIdPartition> ids)
    {
        foreach (var id in ids.Where(Has))
        {
            _paths[id].ForEach(files.Delete);
            files.SyncFolder(dataDir);
            _paths.TryRemove(id, out _);
        }
    }

    private bool TryReplay(string path, Action<JournalRecord, ReadOnlySpan<byte>> apply)
    {
        using var file = files.Open(path, FileOpenMode.Read);
        var length = file.Length;
        using var window = new JournalWindow(file, length, ReadAhead);
        for (var position = 0L; position < length; )
        {
            if (
                !window.TryRead(position, JournalRecord.HeaderSize, out var bytes)
                || !JournalRecord.TryRead(bytes, out var record)
                || record.PayloadLength > length - position - JournalRecord.HeaderSize
                || !window.TryRead(position, JournalRecord.HeaderSize + record.PayloadLength, out bytes)
                || !record.IsWhole(bytes)
            )
            {
                return false;
            }

            apply(record, bytes);
            position += JournalRecord.HeaderSize + record.PayloadLength;
        }

        return length > 0;
    }
}
