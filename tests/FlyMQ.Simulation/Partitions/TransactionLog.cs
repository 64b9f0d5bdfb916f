using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Partitions.Transactions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Partitions;

/// <summary>A partition on a simulated disk with five transactional producers, and a list of what they have aborted.</summary>
internal sealed class TransactionLog(int seed, int segmentBytes)
{
    private static readonly TopicIdPartition Orders = new(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);

    private readonly FakeTimeProvider _time = new();
    private readonly Dictionary<long, Offset> _open = [];
    private readonly List<(long Producer, Offset First, Offset Marker)> _aborted = [];
    private readonly List<(long Producer, Offset Offset)> _records = [];
    private readonly Dictionary<long, int> _sequences = [];
    private long _firstProducer = 1;
    private int _epoch;

    public Random Random { get; } = new(seed);

    public SimulatedDisk Disk { get; } = new(new Random(seed));

    public LogStore Store { get; private set; } = null!;

    public Partition Partition { get; private set; } = null!;

    /// <summary>Its records have no keys, so compaction removes only aborted ones and markers.</summary>
    public LogConfig Config
    {
        get;
        set
        {
            field = value;
            Partition?.Log.Config = value;
        }
    } = LogConfig.Default with { SegmentBytes = segmentBytes, RetentionMs = -1 };

    public string[] Indexes => PathsOf(".abortindex");

    public string[] PathsOf(string kind) =>
        [.. Disk.Paths.Where(path => path.EndsWith(kind, StringComparison.Ordinal))];

    public async Task StartAsync()
    {
        var options = new LogStoreOptions
        {
            DataDir = "/data",
            NewSecret = Disk.NewSecret,
            Threads = false,
            MinFreeBytes = 0,
            ChunkBytes = 64 << 10,
            JournalFileBytes = 1 << 20,
        };
        Store = LogStore.Open(Disk, options, _ => Config, _time, NullLogger.Instance);
        var log = Store.Find(Orders) ?? await Store.CreateAsync(Orders, "orders", Config);
        Partition = new Partition(log, new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance);
        Assert.True(Partition.Lead(new LeaderEpoch(++_epoch)));
    }

    public async Task StopAsync()
    {
        Partition.Close();
        await Store.CloseCleanlyAsync(CancellationToken.None);
        await Store.DisposeAsync();
    }

    /// <summary>Writes batches and markers, and flushes them. The first producer keeps its transactions open for long.</summary>
    public void Write(int markers, double abortedShare = 0.9, bool settles = true)
    {
        while (markers > 0)
        {
            var producer = _firstProducer + (Random.Next(200) == 0 ? 0 : Random.Next(1, 5));
            if (_open.ContainsKey(producer) && Random.Next(4) > 0)
            {
                End(producer, commits: Random.NextDouble() >= abortedShare);
                if (--markers % 500 == 0 && Store.FlushOnce() && settles)
                {
                    Store.SettleOnce();
                }
            }
            else
            {
                Append(producer);
            }
        }
    }

    public void EndAll()
    {
        _open.Keys.ToList().ForEach(producer => End(producer, commits: false));
        Store.FlushOnce();
    }

    /// <summary>Cuts the log back to where no transaction was open. Other producers go on.</summary>
    public async Task CutAsync(Offset end)
    {
        Partition.Close();
        var cut = Partition.Log.TruncateAsync(end);
        Store.FlushOnce();
        await cut;
        _aborted.RemoveAll(aborted => aborted.Marker >= end);
        _records.RemoveAll(record => record.Offset >= end);
        _open.Clear();
        _firstProducer += 5;
        Partition = new Partition(
            Partition.Log,
            new PartitionRules(),
            new ProducerOptions(),
            _time,
            NullLogger.Instance
        );
        Assert.True(Partition.Lead(new LeaderEpoch(++_epoch)));
    }

    public async Task DeleteBelowAsync(Offset start)
    {
        var deletion = Partition.Log.AdvanceStartOffsetAsync(start);
        Store.FlushOnce();
        await deletion;
    }

    public PartitionRead Read(Offset from, int maxBytes)
    {
        var read = Partition.Read(new(from, maxBytes, true, ReadCommitted: true, LeaderEpoch.None, LeaderEpoch.None));
        read.Records?.Dispose();
        return read;
    }

    /// <summary>Reads everything, in answers of random sizes. Each must name the transactions that it overlaps.</summary>
    public void CheckReads()
    {
        var view = Partition.View;
        Assert.Equal(
            _open.Values.Append(view.EndOffset).Select(o => Offset.Max(o, view.LogStartOffset)).Min(),
            view.LastStableOffset
        );
        for (var from = view.LogStartOffset; from < view.LastStableOffset; )
        {
            var read = Read(from, Random.Next(3) == 0 ? 1 : Random.Next(200_000));
            Assert.Equal(ErrorCode.None, read.Error);
            // A rebuilt index knows nothing of records below the log's start.
            Assert.Equal(
                _aborted.Where(a => a.Marker >= from && a.First < read.NextOffset && a.First >= view.LogStartOffset),
                read.Aborted.Select(a => (a.ProducerId, a.FirstOffset, a.LastOffset))
                    .Where(a => a.FirstOffset >= view.LogStartOffset)
            );
            from = read.NextOffset;
        }
    }

    /// <summary>Reads as Java's consumer does. It must get all committed records, and no other.</summary>
    public void CheckRecords()
    {
        var view = Partition.View;
        var stable = view.LastStableOffset;
        var firstOpen = Offset.Max(view.LogStartOffset, _open.Values.Append(view.EndOffset).Min());
        // A start without a snapshot knows nothing of an open transaction's deleted records.
        var firstKept = _records
            .Where(r => r.Offset >= firstOpen && _open.TryGetValue(r.Producer, out var first) && r.Offset >= first)
            .Select(record => record.Offset)
            .FirstOrDefault(view.EndOffset);
        Assert.Null(Partition.Log.FenceReason);
        Assert.InRange(stable.Value, firstOpen.Value, firstKept.Value);
        List<Offset> consumed = [];
        for (var from = view.LogStartOffset; from < stable; )
        {
            var maxBytes = Random.Next(3) == 0 ? 1 : Random.Next(200_000);
            var read = Partition.Read(
                new(from, maxBytes, true, ReadCommitted: true, LeaderEpoch.None, LeaderEpoch.None)
            );
            using var records = read.Records;
            Assert.True(records is not null, $"A reader is stuck at {from}: {read.Error}.");
            var bytes = new ArrayBufferWriter<byte>();
            records.CopyTo(bytes);
            consumed.AddRange(Committed(bytes.WrittenMemory, new(read.Aborted.OrderBy(a => a.FirstOffset))));
            from = read.NextOffset;
        }

        var aborted = _aborted
            .ToLookup(a => a.Producer, a => (a.First, a.Marker))
            .ToDictionary(g => g.Key, g => g.ToList());
        var expected = _records.Where(r => r.Offset >= view.LogStartOffset && r.Offset < stable && !IsAborted(r));
        Assert.Equal(expected.Select(record => record.Offset), consumed);

        bool IsAborted((long Producer, Offset Offset) record) =>
            aborted.TryGetValue(record.Producer, out var ranges)
            && ~ranges.BinarySearch((record.Offset, new Offset(long.MaxValue))) - 1 is >= 0 and var last
            && record.Offset < ranges[last].Marker;
    }

    private static List<Offset> Committed(ReadOnlyMemory<byte> batches, Queue<AbortedTransaction> aborted)
    {
        List<Offset> committed = [];
        HashSet<long> aborting = [];
        for (var reader = new RecordBatchReader(batches); reader.MoveNext(); )
        {
            var header = reader.Header;
            while (aborted.TryPeek(out var next) && next.FirstOffset <= header.LastOffset)
            {
                aborting.Add(aborted.Dequeue().ProducerId);
            }

            if (StoredMarker.Of(new ReadOnlySequence<byte>(reader.Current), header) is { Aborts: true })
            {
                aborting.Remove(header.ProducerId);
            }
            else if (
                header is { IsControl: false, RecordCount: > 0 }
                && !(header.IsTransactional && aborting.Contains(header.ProducerId))
            )
            {
                committed.Add(header.BaseOffset);
            }
        }

        return committed;
    }

    private void Append(long producer)
    {
        using var builder = new RecordBatchBuilder
        {
            ProducerId = producer,
            ProducerEpoch = 0,
            BaseSequence = _sequences.GetValueOrDefault(producer),
            IsTransactional = true,
        };
        var batch = new ReadOnlySequence<byte>(builder.Append(1000, null, new byte[8]).Build());
        var guard = Partition.BeginVerification(producer, 0) ?? TransactionGuard.Continues;
        var outcome = Partition.Append(batch, new AppendOptions(-1) { Transaction = guard });
        // A start without a snapshot forgets a producer whose records are all deleted. After its marker it begins at 0.
        if (
            outcome.Error == ErrorCode.OutOfOrderSequenceNumber
            && !_records.Exists(r => r.Producer == producer && r.Offset >= Partition.View.LogStartOffset)
            && _sequences.Remove(producer)
        )
        {
            Append(producer);
            return;
        }

        Assert.Equal(ErrorCode.None, outcome.Error);
        _sequences[producer] = _sequences.GetValueOrDefault(producer) + 1;
        _records.Add((producer, outcome.BaseOffset));
        _open.TryAdd(producer, outcome.BaseOffset);
    }

    private void End(long producer, bool commits)
    {
        var outcome = Partition.AppendMarker(new TransactionMarker(producer, 0, commits, 0));
        Assert.Equal(ErrorCode.None, outcome.Error);
        if (_open.Remove(producer, out var first) && !commits)
        {
            _aborted.Add((producer, first, outcome.BaseOffset));
        }
    }
}
