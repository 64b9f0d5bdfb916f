using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Admin.Browsing;

/// <summary>
/// Reads one page of records, and merges the partitions by timestamp. A record enters the page only when each partition
/// has shown its next one, unless the budget is spent.
/// </summary>
internal sealed class RecordBrowser(AdminCall call, TopicImage topic, RecordQuery query)
{
    private const int MaxFetchBytes = 8 << 20,
        MinPartitionBytes = 16 << 10;

    private readonly TimeProvider _time = call.Node.Time;
    private readonly ScanBudget _budget = new(call.Node.Time, call.Node.Work.OpenedBytes, query.IsSearch);
    private readonly List<RecordInfo> _records = [];

    /// <summary>Begins anew if a partition has gone offline while the request was waiting for it.</summary>
    public static async Task<RecordPage> ReadAsync(AdminCall call, TopicImage topic, RecordQuery query)
    {
        var offline = OfflineOf(call, topic);
        try
        {
            return await new RecordBrowser(call, topic, query).ReadAsync(offline);
        }
        catch (ApiException error) when (error.IsTransient && !offline.IsSupersetOf(OfflineOf(call, topic)))
        {
            return await new RecordBrowser(call, topic, query).ReadAsync(OfflineOf(call, topic));
        }
    }

    /// <summary>The partitions that have no leader now.</summary>
    public static HashSet<int> OfflineOf(AdminCall call, TopicImage topic)
    {
        var partitions = (call.Image.TopicOrNull(topic.Id) ?? topic).Partitions;
        return [.. Enumerable.Range(0, partitions.Length).Where(p => !partitions[p].HasLeader)];
    }

    /// <summary>For a reader of whole batches: the offsets of the query, and the ends of the records that it may see.</summary>
    public async Task<(List<OffsetRange> Ranges, Dictionary<int, long> Ends)> RangesAsync()
    {
        var (starts, ends) = await BoundsAsync(query.Partitions);
        var ranges = await AskedRangesAsync(ends, query.Until);
        return (ranges.ConvertAll(r => r.Within(starts[r.Partition], ends[r.Partition])), ends);
    }

    private async Task<RecordPage> ReadAsync(HashSet<int> offline)
    {
        var (cursor, times) = call.Text("cursor") is { } text
            ? RecordCursor.Decode(text, topic, query.IsDescending)
            : (null, query.Times);
        cursor = cursor is null ? null : WithNewPartitions(cursor);
        var partitions = cursor?.ConvertAll(r => r.Partition) ?? query.Partitions;
        var (starts, ends) = await BoundsAsync(partitions.Where(p => !offline.Contains(p)));
        // Records from before a time may lie behind later ones.
        var until = query.Until?.Time is null ? query.Until : new WrittenPosition(WrittenPosition.Latest);
        var ranges = cursor ?? await AskedRangesAsync(ends, until);
        var scans = ranges
            .Where(r => !offline.Contains(r.Partition))
            .Select(r => r.Within(starts[r.Partition], ends[r.Partition]))
            .Select(r => new PartitionScan(r, ends[r.Partition], times, query, _budget))
            .ToList();
        var stranded = ranges.FindAll(r => offline.Contains(r.Partition));
        var lacking = stranded.FindAll(r => r.Low < r.High).ConvertAll(r => r.Partition);
        // A reader that has all else waits for the leaders, and fails without them.
        var hasAllElse = cursor is not null && query.Wait == TimeSpan.Zero && !scans.Exists(s => s.HasUnread);
        if (lacking.Count > 0 && (scans.Count == 0 || hasAllElse))
        {
            return await ReadAsync([]);
        }

        await ScanAsync(scans);
        var remaining = scans.Sum(s => s.Remaining) + lacking.Count;
        var follow =
            query.IsDescending && cursor is null
                ? partitions.ConvertAll(p => new OffsetRange(
                    p,
                    ends.GetValueOrDefault(p, OffsetRange.AtEnd),
                    OffsetRange.Open
                ))
                : null;
        List<OffsetRange> left = [.. scans.Select(s => s.Left).Concat(stranded).OrderBy(r => r.Partition)];
        return new RecordPage(
            _records,
            RecordCursor.Encode(topic, query.IsDescending, left, times),
            End: remaining == 0,
            follow is null ? null : RecordCursor.Encode(topic, isDescending: false, follow, times),
            scans.Sum(s => s.Scanned),
            _budget.ScannedBytes,
            remaining
        )
        {
            Understood = cursor is null ? query.DescribeTimes(call.Now) : null,
            OfflinePartitions = lacking.Count > 0 ? lacking : null,
        };
    }

    private async Task ScanAsync(List<PartitionScan> scans)
    {
        var unread = Math.Max(1, scans.Count(s => s.HasUnread));
        foreach (var scan in scans)
        {
            scan.FetchBytes = Math.Clamp(
                MaxFetchBytes / unread,
                MinPartitionBytes,
                query.IsSearch ? MaxFetchBytes / 2 : 1 << 20
            );
            scan.Window = query.IsSearch ? 1000 : Math.Min(query.Limit, 1 + (2 * query.Limit / unread));
        }

        try
        {
            await MergeAsync(scans);
        }
        catch (CorruptRecordException error)
        {
            throw ApiException.Of(
                ErrorCode.UnknownServerError,
                "",
                $"A batch of {topic.Name} cannot be read: {error.Message}"
            );
        }
    }

    /// <summary>The starts of partitions, and the ends of the records that the reader may see.</summary>
    private async Task<(Dictionary<int, long> Starts, Dictionary<int, long> Ends)> BoundsAsync(
        IEnumerable<int> partitions
    )
    {
        var starts = await call.Kafka.OffsetsAsync(topic, partitions, ListOffsetsTimestamp.Earliest);
        return (
            starts,
            await call.Kafka.OffsetsAsync(topic, starts.Keys, ListOffsetsTimestamp.Latest, query.ReadsCommitted)
        );
    }

    private List<OffsetRange> WithNewPartitions(List<OffsetRange> ranges) =>
        query is { HasAllPartitions: true, IsDescending: false, Until: null }
        && ranges.TrueForAll(r => r.High == OffsetRange.Open)
            ?
            [
                .. ranges,
                .. query
                    .Partitions.Where(p => ranges.Count == 0 || p > ranges[^1].Partition)
                    .Select(p => new OffsetRange(p, 0, OffsetRange.Open)),
            ]
            : ranges;

    /// <param name="ends">It lacks the partitions that are offline.</param>
    private async Task<List<OffsetRange>> AskedRangesAsync(Dictionary<int, long> ends, WrittenPosition? until)
    {
        // An offline partition may be the longest.
        await (ends.Count < query.Partitions.Count ? Task.CompletedTask : CheckOffsetsAsync(ends));
        var (lows, highs) = (await OffsetsAsync(query.From), await OffsetsAsync(until));
        var offlineLow = query.From switch
        {
            { Word: WrittenPosition.Latest } => OffsetRange.AtEnd,
            { Offset: < 0 and var back } => OffsetRange.AtEnd + Math.Max(back, long.MinValue / 4),
            _ => query.From?.Offset ?? 0,
        };
        var offlineHigh =
            until?.Word == WrittenPosition.Earliest ? 0
            : until?.Offset is >= 0 and var offset ? Math.Min(offset, long.MaxValue / 2)
            : OffsetRange.Open;
        return query.Partitions.ConvertAll(p =>
            ends.ContainsKey(p)
                ? new OffsetRange(p, lows?[p] ?? 0, highs?[p] ?? OffsetRange.Open)
                : new OffsetRange(p, offlineLow, offlineHigh)
        );

        async Task<Dictionary<int, long>?> OffsetsAsync(WrittenPosition? position) =>
            position switch
            {
                null => null,
                { Time: { } time } => await call.Kafka.OffsetsAtAsync(topic, ends, time),
                { Offset: < 0 and var back } => await new RecordBrowser(
                    call,
                    topic,
                    query.ForCountingBack()
                ).CountBackAsync(ends, -Math.Max(back, -long.MaxValue)),
                { Word: WrittenPosition.Latest } => ends,
                _ => ends.ToDictionary(e => e.Key, _ => position.Offset ?? 0),
            };
    }

    private async Task CheckOffsetsAsync(Dictionary<int, long> ends)
    {
        if (ends.Values.Max() is var visible && !(query.From?.Offset > visible || query.Until?.Offset > visible))
        {
            return;
        }

        // An offset behind an open transaction is in range, though it cannot be read yet.
        var end = (await call.Kafka.OffsetsAsync(topic, ends.Keys, ListOffsetsTimestamp.Latest)).Values.Max();
        var problem = query.From?.RangeProblem(end, call.Now, mayExceed: false)
            ?? query.Until?.RangeProblem(end, call.Now, mayExceed: true);
        ApiException.ThrowIf(problem is null ? ErrorCode.None : ErrorCode.OffsetOutOfRange, "", problem);
    }

    /// <summary>
    /// The offsets from which on each partition has so many records. Markers and compaction leave offsets without one.
    /// Beyond the budget of a page, each offset counts as a record.
    /// </summary>
    private async Task<Dictionary<int, long>> CountBackAsync(Dictionary<int, long> ends, long records)
    {
        var left = ends.ToDictionary(e => e.Key, _ => records);
        var scans = query
            .Partitions.FindAll(ends.ContainsKey)
            .ConvertAll(p => new PartitionScan(new OffsetRange(p, 0, ends[p]), ends[p], TimeRange.All, query, _budget)
            {
                FetchBytes = Math.Clamp(MaxFetchBytes / ends.Count, MinPartitionBytes, 1 << 20),
                Window = Math.Min(records, 1000) + 1,
            });
        _budget.RestartClock();
        while (
            scans.FindAll(s => s.HasUnread && left[s.Partition] > 0) is [_, ..] hungry
            && !_budget.IsSpent
            && await FetchAsync(hungry, TimeSpan.Zero)
        )
        {
            foreach (var scan in hungry)
            {
                for (; scan.Head is not null && left[scan.Partition] > 0; left[scan.Partition]--)
                {
                    scan.Take();
                }
            }
        }

        return scans.ToDictionary(s => s.Partition, s => Math.Max(0, s.Left.High - left[s.Partition]));
    }

    private async Task MergeAsync(List<PartitionScan> scans)
    {
        var began = _time.GetTimestamp();
        var heads = new PriorityQueue<PartitionScan, (long Timestamp, int Partition)>();
        var hungry = scans.FindAll(s => s.HasUnread);
        var (mayFetch, pageBytes) = (true, 0L);
        _budget.RestartClock();
        while (_records.Count < query.Limit && pageBytes < ScanBudget.PageBytes)
        {
            if (hungry.Count > 0 && mayFetch)
            {
                await FillAsync(hungry, TimeSpan.Zero);
            }
            else if (heads.TryDequeue(out var scan, out _))
            {
                var (record, bytes) = scan.Take();
                _records.Add(record);
                pageBytes += bytes;
                Place(scan);
            }
            else if (
                _records.Count == 0
                && mayFetch
                && !query.IsDescending
                && query.Wait - _time.GetElapsedTime(began) is { Ticks: > 0 } left
                && scans.Exists(s => s.AwaitsMore)
            )
            {
                await FillAsync(scans.FindAll(s => s.AwaitsMore), left);
            }
            else
            {
                break;
            }
        }

        async Task FillAsync(List<PartitionScan> asked, TimeSpan wait)
        {
            var hasMoved = await FetchAsync(asked, wait);
            mayFetch = (hasMoved || wait > TimeSpan.Zero) && !_budget.IsSpent;
            hungry = [];
            asked.ForEach(Place);
        }

        void Place(PartitionScan scan)
        {
            if (scan.Head is { } head)
            {
                heads.Enqueue(scan, (query.IsDescending ? -head.Timestamp : head.Timestamp, scan.Partition));
            }
            else if (scan.HasUnread)
            {
                hungry.Add(scan);
            }
        }
    }

    /// <returns>False if no partition has got any further.</returns>
    private async Task<bool> FetchAsync(List<PartitionScan> asked, TimeSpan wait)
    {
        var scans = asked.ToDictionary(s => s.Partition);
        var (fetched, starts) = await new TopicFetch(call, topic, query.ReadsCommitted).FetchAsync(
            asked.Select(s => (s.Partition, s.FetchOffset, s.FetchBytes)),
            MaxFetchBytes,
            wait
        );
        if (wait > TimeSpan.Zero)
        {
            _budget.RestartClock();
        }

        // Another node may just have registered the schema of these records.
        await (query.Decoder is null ? Task.CompletedTask : call.CatchUpAsync());

        var hasMoved = starts.Count > 0;
        foreach (var (partition, start) in starts)
        {
            scans[partition].SkipTo(start);
        }

        using var place = await call.Cluster.Backend.Heavy.WaitToSearchAsync(
            call.Caller.Network,
            (4 * ScanBudget.PageBytes) + (query.Decoder is null ? 0 : RecordDecoder.WorkBytes),
            call.Aborted
        );
        foreach (var data in fetched.TakeWhile(_ => !hasMoved || !_budget.IsSpent))
        {
            hasMoved |= scans[data.PartitionIndex]
                .Read(data, query.Limit - _records.Count, Math.Max(1, ScanBudget.PageBytes / asked.Count));
        }

        return hasMoved;
    }
}
