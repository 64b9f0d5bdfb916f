using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Share;

/// <summary>
/// The stored state of one share group in all its partitions: the last record of each key. Records may come in any
/// order. Touched by the shard's owner only.
/// </summary>
public sealed class SharePositions
{
    /// <summary>About the memory of a record with its place in the tables, without its group's id.</summary>
    private const int EntryBytes = 400,
        RunBytes = 56;

    private readonly Dictionary<Guid, ShareTopicRecord> _topics = [];
    private readonly Dictionary<TopicIdPartition, SharePosition> _partitions = [];

    public long Bytes { get; private set; }

    public long RecordBytes { get; private set; }

    public IReadOnlyDictionary<TopicIdPartition, SharePosition> Partitions => _partitions;

    /// <summary>A head comes before its pages. So if only the first tombstones are written, the pages do not count.</summary>
    public IEnumerable<ShareRecord> Records => _partitions.Values.SelectMany(p => p.Records).Concat(_topics.Values);

    /// <summary>The memory that a record takes here.</summary>
    public static long BytesOf(ShareRecord record) =>
        record.IsTombstone
            ? 0
            : (sizeof(char) * record.Group.Length)
                + (record is SharePageRecord page ? BytesOf(page.Value!) : EntryBytes)
                + (RunBytes * ((record as ShareHeadRecord)?.Value!.UsedLetters.Count ?? 0));

    public static long BytesOf(SharePageValue page) =>
        EntryBytes + (RunBytes * (page.Runs.Count + page.Gone.Count)) + page.Cold.Length;

    public ShareTopicValue? TopicOrNull(Guid topicId) => _topics.GetValueOrDefault(topicId)?.Value;

    public IEnumerable<ShareRecord> RecordsOf(Func<Guid, bool> isOfTopic) =>
        _partitions
            .Where(partition => isOfTopic(partition.Key.TopicId))
            .SelectMany(partition => partition.Value.Records)
            .Concat(_topics.Values.Where(topic => isOfTopic(topic.TopicId)));

    /// <summary>The stored record with the same key.</summary>
    public ShareRecord? Find(ShareRecord record) =>
        record switch
        {
            ShareTopicRecord topic => _topics.GetValueOrDefault(topic.TopicId),
            ShareHeadRecord head => _partitions.GetValueOrDefault(head.Partition)?.HeadRecord,
            SharePageRecord page => _partitions
                .GetValueOrDefault(page.Partition)
                ?.PageRecords.GetValueOrDefault(page.Page),
            _ => null,
        };

    public void Put(ShareRecord record)
    {
        var before = Find(record);
        Bytes += BytesOf(record) - (before is null ? 0 : BytesOf(before));
        RecordBytes += (record.IsTombstone ? 0 : record.Bytes) - (before?.Bytes ?? 0);
        switch (record)
        {
            case ShareTopicRecord topic:
                Set(_topics, topic.TopicId, topic);
                break;
            case ShareHeadRecord head:
                Of(head.Partition).HeadRecord = head.IsTombstone ? null : head;
                DropIfEmpty(head.Partition);
                break;
            case SharePageRecord page:
                Set(Of(page.Partition).PageRecords, page.Page, page);
                DropIfEmpty(page.Partition);
                break;
            default:
                throw new ArgumentException("The record is none of a position.", nameof(record));
        }
    }

    private static void Set<TKey, TRecord>(Dictionary<TKey, TRecord> table, TKey key, TRecord record)
        where TKey : notnull
        where TRecord : ShareRecord
    {
        if (record.IsTombstone)
        {
            table.Remove(key);
            table.ShrinkIfSparse();
        }
        else
        {
            table[key] = record;
        }
    }

    private SharePosition Of(TopicIdPartition partition) =>
        _partitions.GetValueOrDefault(partition) ?? (_partitions[partition] = new SharePosition());

    private void DropIfEmpty(TopicIdPartition partition)
    {
        if (_partitions[partition] is { HeadRecord: null, PageRecords.Count: 0 })
        {
            _partitions.Remove(partition);
            _partitions.ShrinkIfSparse();
        }
    }
}

/// <summary>The stored state of a share group in one partition.</summary>
public sealed class SharePosition
{
    public ShareHeadRecord? HeadRecord { get; set; }

    public Dictionary<long, SharePageRecord> PageRecords { get; } = [];

    public ShareHeadValue? Head => HeadRecord?.Value;

    /// <summary>The pages that count. A reset or a deletion that was cut short may have left others.</summary>
    public IEnumerable<SharePageValue> Pages =>
        PageRecords.Values.Select(page => page.Value!).Where(page => page.StateEpoch == Head?.StateEpoch);

    public IEnumerable<ShareRecord> Records =>
        HeadRecord is null ? PageRecords.Values : PageRecords.Values.Prepend<ShareRecord>(HeadRecord);

    /// <summary>The letters of a mirror's position are its source's to write, until a worker fetches here.</summary>
    public bool AwaitsLetters => Head is { MirroredAtMs: 0 } && Pages.Any(ListsDying);

    public static bool ListsDying(SharePageValue page) => page.Runs.Exists(run => run.Death != 0);

    /// <returns>Null if the group has no position here.</returns>
    public ShareProgress? ProgressAt(long unixMs)
    {
        if (Head is not { NextOffset: >= 0 } head)
        {
            return null;
        }

        var sum = new ProgressSum(head, unixMs);
        foreach (var page in Pages)
        {
            sum.Add(page);
        }

        return sum.Result;
    }
}

/// <summary>The jobs of a share group in a partition that an operator has to know of.</summary>
/// <param name="FirstJob">The lowest offset whose record is still needed, because its job is unfinished or dead.</param>
public readonly record struct QueueStanding(long FirstJob, long Dead);

/// <summary>The unfinished records of a share group that have waited longest in a partition.</summary>
/// <param name="Offset">The first one that was never delayed. It may be the end of the log.</param>
/// <param name="DueSinceMs">The earliest due time of the others that has come; <see cref="long.MaxValue"/> without any.</param>
public readonly record struct OldestRecords(long Offset, long DueSinceMs);

/// <summary>A share group's position in numbers.</summary>
/// <param name="StartOffset">The lowest offset that is not finished.</param>
/// <param name="Unfinished">The records below <paramref name="NextOffset"/> that are not.</param>
/// <param name="Delayed">Those of them that are not due yet.</param>
/// <param name="NextDueMs">When the first of those is; <see cref="long.MaxValue"/> without any.</param>
public readonly record struct ShareProgress(
    long StartOffset,
    long NextOffset,
    long Unfinished,
    long Delayed,
    long NextDueMs,
    OldestRecords Oldest,
    int LeaderEpoch,
    QueueStanding Standing
)
{
    /// <summary>The unfinished records that a log with these bounds has (KIP-1226).</summary>
    public long LagIn(long logStartOffset, long highWatermark) =>
        Math.Min(Unfinished, Math.Max(0, NextOffset - logStartOffset))
        + Math.Max(0, highWatermark - Math.Max(NextOffset, logStartOffset));
}
