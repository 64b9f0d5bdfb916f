using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Records;

namespace FlyMQ.Cli.Records;

/// <summary>
/// Gets record batches as they are stored, and merges the partitions by timestamp. A record is written only when each
/// partition has shown its next one, unless that would take too much memory.
/// </summary>
internal sealed class BatchPages(AdminCalls api, ApiPath path, TimeRange times, bool follows, bool takesNewPartitions)
    : IRecordPages
{
    /// <summary>Each request names its partitions in its URL, and proxies take 8 KiB of that.</summary>
    private const int MaxAtLength = 6000;

    /// <summary>The colon and the comma of a partition grow by this in a URL.</summary>
    private const int EscapedSeparators = 5;

    private const int MaxBufferedBytes = 128 << 20,
        SharedBytes = 8 << 20,
        MinPartitionBytes = 16 << 10,
        MaxPartitionBytes = 1 << 20;

    /// <summary>A new leader may not have reached the end that the last one has told.</summary>
    private static readonly TimeSpan PauseWithoutProgress = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<int, PartitionFeed> _feeds = [];
    private long _requests;

    public long Scanned { get; private set; }

    public long Remaining => _feeds.Values.Sum(feed => feed.Remaining);

    public IReadOnlyList<int> Offline => [];

    private long BufferedBytes => _feeds.Values.Sum(feed => feed.BufferedBytes);

    /// <param name="path">That of the route, with the isolation.</param>
    /// <param name="withRange">Adds the partitions and the positions.</param>
    /// <returns>Null if a partition is offline.</returns>
    public static async Task<BatchPages?> OpenAsync(
        AdminCalls api,
        ApiPath path,
        Func<ApiPath, ApiPath> withRange,
        TimeRange times,
        bool follows,
        bool hasAllPartitions
    )
    {
        BatchIndex? index = null;
        try
        {
            await api.GetBatchesAsync(withRange(path), (first, _) => index = first);
        }
        catch (ApiException error) when (error.Error == "LEADER_NOT_AVAILABLE")
        {
            return null;
        }

        var pages = new BatchPages(
            api,
            path.With("topic_id", index!.TopicId),
            times,
            follows,
            follows && hasAllPartitions
        );
        foreach (var range in index.Partitions)
        {
            // Records from before a time may lie behind later ones.
            var until = times.Until == TimeRange.All.Until ? range.Until : null;
            var high = follows ? long.MaxValue : Math.Min(until ?? range.End, range.End);
            pages._feeds[range.Partition] = new PartitionFeed(range.Partition, range.Next, high, range.End, times);
        }

        return pages;
    }

    public async Task ReadAsync(RecordOutput output, long limit, bool waits)
    {
        try
        {
            await FetchAsync(waits);
            Merge(output, limit);
            Scanned = output.Count;
        }
        catch (CorruptRecordException error)
        {
            throw new InvalidDataException($"A batch cannot be read: {error.Message}", error);
        }
    }

    public void Dispose()
    {
        foreach (var feed in _feeds.Values)
        {
            feed.Dispose();
        }
    }

    // One request also tops up the partitions that will run dry soon. The API limits a user's requests.
    private async Task FetchAsync(bool waits)
    {
        var bytes = Math.Max(
            Math.Clamp(SharedBytes / _feeds.Count, MinPartitionBytes, MaxPartitionBytes),
            _feeds.Values.Max(feed => feed.LargestBatchBytes)
        );
        var (hasRoom, isAtEnd) = (BufferedBytes < MaxBufferedBytes / 2, Remaining == 0);
        var wanting = _feeds
            .Values.Where(feed =>
                (feed.HasUnfetched || follows) && (feed.Head is null || (hasRoom && feed.BufferedBytes <= bytes))
            )
            .OrderBy(feed => (feed.Head is not null, !feed.HasUnfetched, feed.Head, feed.AskedIn))
            .ToList();
        if (wanting.Count == 0 || (isAtEnd && !waits))
        {
            return;
        }

        var at = TakeTurns(wanting);
        var hasMoved = false;
        await api.GetBatchesAsync(
            path.With("at", string.Join(',', at))
                .With("partition_bytes", bytes)
                .With("wait_ms", isAtEnd && at.Count == wanting.Count ? IRecordPages.WaitMs : null),
            (index, batches) =>
            {
                foreach (var answer in index.Partitions)
                {
                    hasMoved |= _feeds[answer.Partition].Add(answer, batches);
                }

                for (var partition = _feeds.Count; takesNewPartitions && partition < index.PartitionCount; partition++)
                {
                    _feeds[partition] = new PartitionFeed(partition, low: 0, high: long.MaxValue, end: 0, times);
                }
            }
        );
        if (!hasMoved && !isAtEnd)
        {
            await Task.Delay(PauseWithoutProgress);
        }
    }

    /// <returns>The first partitions with their offsets, as many as fit into a request.</returns>
    private List<string> TakeTurns(List<PartitionFeed> wanting)
    {
        List<string> at = [];
        _requests++;
        for (
            var length = 0;
            length < MaxAtLength && at.Count < wanting.Count;
            length += at[^1].Length + EscapedSeparators
        )
        {
            var feed = wanting[at.Count];
            feed.AskedIn = _requests;
            at.Add(string.Create(CultureInfo.InvariantCulture, $"{feed.Partition}:{feed.FetchOffset}"));
        }

        return at;
    }

    private void Merge(RecordOutput output, long limit)
    {
        var heads = new PriorityQueue<PartitionFeed, (long Timestamp, int Partition)>(
            _feeds
                .Values.Where(feed => feed.Head is not null)
                .Select(feed => (feed, (feed.Head!.Value, feed.Partition)))
        );
        var lacksHead = _feeds.Values.Any(feed => feed.Head is null && feed.HasUnfetched);
        var mustFetch = lacksHead && BufferedBytes < MaxBufferedBytes;
        while (!mustFetch && output.Count < limit && heads.TryDequeue(out var feed, out _))
        {
            // Among equal times the lower partition comes first.
            var latest = heads.TryPeek(out _, out var next)
                ? next.Timestamp - (next.Partition < feed.Partition ? 1 : 0)
                : long.MaxValue;
            feed.Write(output, latest, limit);
            if (feed.Head is { } head)
            {
                heads.Enqueue(feed, (head, feed.Partition));
            }
            else
            {
                mustFetch = (lacksHead |= feed.HasUnfetched) && BufferedBytes < MaxBufferedBytes;
            }
        }
    }
}
