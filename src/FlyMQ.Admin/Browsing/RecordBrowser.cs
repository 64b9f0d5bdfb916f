using FlyMQ.Admin.Routing;
using FlyMQ.Client.Admin;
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

    private readonly TimeProvider _time = call.Parts.Time;
    private readonly ScanBudget _budget = new(call.Parts.Time, call.Parts.Work.OpenedBytes, query.IsSearch);
    private readonly List<RecordInfo> _records = [];

    public async Task<RecordPage> ReadAsync()
    {
        var cursor = call.Text("cursor") is { } text
            ? WithNewPartitions(RecordCursor.Decode(text, topic, query.IsDescending))
            : null;
        var (ranges, ends) = await RangesAsync(cursor);
        var scans = ranges.ConvertAll(r => new PartitionScan(r, ends[r.Partition], query, _budget));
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

        var remaining = scans.Sum(s => s.Remaining);
        var follow =
            query.IsDescending && cursor is null
                ? query.Partitions.ConvertAll(p => new OffsetRange(p, ends[p], OffsetRange.Open))
                : null;
        return new RecordPage(
            _records,
            RecordCursor.Encode(topic, query.IsDescending, scans.ConvertAll(s => s.Left)),
            End: remaining == 0,
            follow is null ? null : RecordCursor.Encode(topic, isDescending: false, follow),
            _budget.ScannedRecords,
            _budget.ScannedBytes,
            remaining
        )
        {
            Understood =
                cursor is null && query.From?.Time is not null ? $"From {query.From.Describe(call.Now)}." : null,
        };
    }

    /// <summary>The offsets that are left to read, and the ends of the records that the reader may see.</summary>
    /// <param name="cursor">Null at the beginning.</param>
    public async Task<(List<OffsetRange> Ranges, Dictionary<int, long> Ends)> RangesAsync(List<OffsetRange>? cursor)
    {
        var partitions = cursor?.ConvertAll(r => r.Partition) ?? query.Partitions;
        var starts = await call.Kafka.OffsetsAsync(topic, partitions, ListOffsetsTimestamp.Earliest);
        var ends = await call.Kafka.OffsetsAsync(topic, partitions, ListOffsetsTimestamp.Latest, query.ReadsCommitted);
        var ranges = cursor ?? await AskedRangesAsync(ends);
        return (ranges.ConvertAll(r => r with { Low = Math.Max(r.Low, starts[r.Partition]) }), ends);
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

    private async Task<List<OffsetRange>> AskedRangesAsync(Dictionary<int, long> ends)
    {
        await CheckOffsetsAsync(ends);
        var (lows, highs) = (await OffsetsAsync(query.From), await OffsetsAsync(query.Until));
        return query.Partitions.ConvertAll(p => new OffsetRange(p, lows?[p] ?? 0, highs?[p] ?? OffsetRange.Open));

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
        var scans = query.Partitions.ConvertAll(p => new PartitionScan(
            new OffsetRange(p, 0, ends[p]),
            ends[p],
            query,
            _budget
        )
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
