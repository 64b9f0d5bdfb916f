using System.Buffers;
using FlyMQ.Base.Clocks;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Simulation.Compaction;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Partitions;

/// <summary>A leader whose time of day jumps by a month. Records are kept for a week, and producers for a day.</summary>
public sealed class ClockJumpTests : IAsyncLifetime
{
    private static readonly TopicIdPartition Orders = new(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);
    private static readonly TimeSpan Month = TimeSpan.FromDays(30);
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly SimulatedDisk _disk = new(new Random(1));
    private readonly FakeTimeProvider _time = new();
    private readonly JumpingClock _shown;
    private LogStore _store = null!;
    private Partition _partition = null!;

    public ClockJumpTests() => _shown = new JumpingClock(_time);

    private IEnumerable<long> Producers => _partition.Producers().Select(producer => producer.ProducerId).Order();

    public ValueTask InitializeAsync() => StartAsync();

    public ValueTask DisposeAsync() => _store.DisposeAsync();

    [Fact]
    public void Short_jumps_ahead_delete_no_record_and_forget_no_producer()
    {
        Append(producer: 7);

        for (var jump = 0; jump < 3; jump++)
        {
            _shown.SetAhead(Month);
            Assert.Equal(0, StartAfter(9 * Minute));
            Assert.Equal(0, Append(producer: 7));
            _shown.SetAhead(TimeSpan.Zero);
            Assert.Equal(0, StartAfter(Minute));
        }
    }

    [Fact]
    public void What_is_written_during_a_jump_back_does_not_expire_afterwards()
    {
        _partition.Rules = new PartitionRules { TimestampType = TimestampType.LogAppendTime };
        _shown.SetAhead(-Month);
        Append(producer: 7);
        _shown.SetAhead(TimeSpan.Zero);

        Assert.Equal(0, StartAfter(20 * Minute));
        Assert.Equal([7], Producers);
    }

    // A machine that wakes from suspension looks like this.
    [Fact]
    public void A_jump_that_lasts_expires_what_was_written_before_it_and_nothing_later()
    {
        _partition.Rules = new PartitionRules { TimestampType = TimestampType.LogAppendTime };
        Append(producer: 7);
        _shown.SetAhead(Month);
        Append(producer: 8);

        Assert.Equal(0, StartAfter(9 * Minute));
        Assert.Equal(1, StartAfter(Minute));
        Assert.Equal([8], Producers);
    }

    [Fact]
    public void A_producer_from_a_jump_ahead_delays_the_expiry_of_no_other()
    {
        _shown.SetAhead(Month);
        Append(producer: 7);
        _shown.SetAhead(TimeSpan.Zero);
        Append(producer: 8);

        _time.Advance(TimeSpan.FromDays(1));

        Assert.Empty(Producers);
    }

    [Fact]
    public async Task A_start_with_a_clock_that_is_ahead_forgets_no_producer()
    {
        Append(producer: 7);
        _partition.Close();
        await _store.CloseCleanlyAsync(CancellationToken.None);
        await _store.DisposeAsync();

        _shown.SetAhead(Month);
        await StartAsync();
        _time.Advance(Minute);

        Assert.Equal(0, Append(producer: 7));
    }

    [Fact]
    public void A_jump_ahead_neither_compacts_young_records_nor_removes_tombstones()
    {
        var config = CompactedLog.Eager with
        {
            Compaction = new() { MinDirtyRatio = 0, MinLagMs = 60_000 },
        };
        var log = new CompactedLog(config);
        log.Write("b=1", "b", "|");
        log.Time.Advance(Minute);
        log.Write("a=1", "a=2", "|", "z=0");
        Assert.Equal("b a=1 a=2 z=0", log.Clean());

        log.Shown.SetAhead(Month);
        Assert.Equal("b a=1 a=2 z=0", log.Clean(afterMs: 5000));
        log.Shown.SetAhead(TimeSpan.Zero);

        Assert.Equal("b a=2 z=0", log.Clean(afterMs: 55_000));
        Assert.Equal("a=2 z=0", log.Clean(afterMs: CompactedLog.DayMs));
    }

    [Fact]
    public void A_start_far_ahead_compacts_but_removes_no_tombstone_and_stores_no_horizon()
    {
        var log = new CompactedLog();
        log.Write("b=1", "b", "|", "y=0");
        Assert.Equal("b y=0", log.Clean());
        log.Write("a=1", "a", "|", "z=0");
        log.Store.CheckpointOnce();

        log.LastTime = LastTime.At(log.NowMs);
        log.Shown.SetAhead(Month);
        log.Restart();
        Assert.Equal("b y=0 a z=0", log.Clean());
        log.Shown.SetAhead(TimeSpan.Zero);
        log.Restart();

        Assert.Equal("b y=0 a z=0", log.Clean(afterMs: SteadyClock.ProbationMs));
        Assert.Equal("y=0 z=0", log.Clean(afterMs: CompactedLog.DayMs));
    }

    /// <returns>The log's start offset after some time with retention.</returns>
    private long StartAfter(TimeSpan time)
    {
        _store.SettleOnce();
        _partition.Log.ApplyRetention();
        _time.Advance(time);
        _partition.Log.ApplyRetention();
        return _partition.View.LogStartOffset.Value;
    }

    /// <returns>The offset of the producer's first batch.</returns>
    private long Append(long producer)
    {
        using var builder = new RecordBatchBuilder
        {
            ProducerId = producer,
            ProducerEpoch = 0,
            BaseSequence = 0,
        };
        var batch = builder.Append(_time.GetUtcNow().ToUnixTimeMilliseconds(), null, [1]).Build();
        var outcome = _partition.Append(new ReadOnlySequence<byte>(batch), new AppendOptions(-1));
        Assert.Equal(ErrorCode.None, outcome.Error);
        _store.FlushOnce();
        return outcome.BaseOffset.Value;
    }

    private async ValueTask StartAsync()
    {
        var options = new LogStoreOptions
        {
            DataDir = "/data",
            NewSecret = _disk.NewSecret,
            Threads = false,
            MinFreeBytes = 0,
            ChunkBytes = 8 << 10,
            JournalFileBytes = 64 << 10,
        };
        var clock = new SteadyClock(_shown);
        _store = LogStore.Open(_disk, options, _ => LogConfig.Default, clock, NullLogger.Instance);
        var log = _store.Find(Orders) ?? await _store.CreateAsync(Orders, "orders", LogConfig.Default);
        _partition = new Partition(log, new PartitionRules(), new ProducerOptions(), clock, NullLogger.Instance);
        _partition.Lead(new LeaderEpoch(1));
    }
}
