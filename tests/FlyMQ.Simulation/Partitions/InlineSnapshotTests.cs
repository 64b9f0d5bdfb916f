using System.Buffers;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Partitions;

/// <summary>A partition's producers in the store's checkpoint. Each batch has one record, so the sequences of a single producer are its offsets.</summary>
public sealed class InlineSnapshotTests : IAsyncLifetime
{
    private static readonly TopicIdPartition Orders = new(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);

    private readonly SimulatedDisk _disk = new(new Random(1));
    private readonly FakeTimeProvider _time = new();
    private LogStore _store = null!;
    private Partition _partition = null!;

    public ValueTask InitializeAsync() => StartAsync();

    public ValueTask DisposeAsync() => _store.DisposeAsync();

    [Fact]
    public async Task A_start_needs_only_the_headers_after_the_checkpoint_and_knows_each_retry()
    {
        Send(0..10);
        Checkpoint();
        Send(10..12);
        _store.FlushOnce();

        await LosePowerAsync();

        Assert.Equal([10, 11], HeadersToRead());
        Assert.Empty(FilesOf(".snapshot"));
        Send(7..13);
        Assert.Equal(ErrorCode.OutOfOrderSequenceNumber, Append(producer: 7, sequence: 14).Error);
    }

    [Fact]
    public async Task A_log_without_producers_needs_no_header_before_the_checkpoint()
    {
        Assert.Equal(ErrorCode.None, Append(producer: -1, sequence: -1).Error);
        Checkpoint();

        await LosePowerAsync();

        Assert.Equal(1, _partition.Log.EndOffset.Value);
        Assert.Empty(HeadersToRead());
    }

    // A busy log always has such batches.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_checkpoint_repeats_the_older_snapshot_while_the_newer_covers_unflushed_batches(bool settlesBetween)
    {
        Send(0..5);
        _store.CheckpointOnce();
        Send(5..7);
        _store.FlushOnce();
        if (settlesBetween)
        {
            _store.SettleOnce();
        }

        Send(7..10);
        _store.CheckpointOnce();

        await LosePowerAsync();

        Assert.Equal([5, 6], HeadersToRead());
        Send(5..10);
        Assert.Equal(10, _partition.Log.EndOffset.Value);
    }

    [Fact]
    public async Task A_truncation_forgets_the_producers_of_its_batches()
    {
        Send(0..10);
        Checkpoint();
        _partition.Resign(new LeaderEpoch(2));
        await _partition.Log.TruncateAsync(new Offset(8));

        await LosePowerAsync();

        Assert.Equal(7, Assert.Single(_partition.Producers()).LastSequence);
    }

    [Fact]
    public async Task Segments_are_deleted_after_a_start_that_took_its_producers_from_the_checkpoint()
    {
        Send(0..10);
        Checkpoint();
        await LosePowerAsync();
        Assert.Empty(HeadersToRead());

        _time.Advance(TimeSpan.FromHours(2));
        _partition.Log.ApplyRetention();
        await LosePowerAsync();

        Assert.DoesNotContain($"{0:D20}.log", FilesOf(".log"));
        Send(9..11);
    }

    [Fact]
    public async Task A_nearly_full_disk_gets_a_checkpoint_without_producers()
    {
        Send(0..3);
        Checkpoint();
        _disk.Capacity = _disk.UsedBytes + 10_000;
        Checkpoint();
        _disk.Capacity = long.MaxValue;

        await LosePowerAsync();

        Assert.Equal([0, 1, 2], HeadersToRead());
        Send(0..4);
    }

    [Fact]
    public async Task A_start_on_a_full_disk_still_takes_the_producers_from_the_checkpoint()
    {
        Send(0..10);
        Checkpoint();
        _disk.Capacity = 0;

        await LosePowerAsync();

        Assert.Empty(HeadersToRead());
        Assert.Equal(9, Assert.Single(_partition.Producers()).LastSequence);
    }

    // On a full disk, only that file lets the segment before it go.
    [Fact]
    public async Task A_segment_that_begins_right_after_a_start_gets_a_file_which_replaces_the_inline_snapshot()
    {
        Send(0..10);
        Checkpoint();
        await LosePowerAsync();

        _partition.Log.EndSegment();
        Send(10..11);
        Checkpoint();

        Assert.Equal([$"{10:D20}.snapshot"], FilesOf(".snapshot"));
        // One batch is too little for another inline snapshot.
        Assert.DoesNotContain("producers", CheckpointText(), StringComparison.Ordinal);
        Send(11..12);
        Checkpoint();
        Assert.Contains($"producers {Orders.TopicId:N} 0 12 ", CheckpointText(), StringComparison.Ordinal);
    }

    private async ValueTask StartAsync()
    {
        var config = LogConfig.Default with { RetentionMs = 3_600_000 };
        _store = LogStore.Open(
            _disk, new LogStoreOptions { DataDir = "/data", NewSecret = _disk.NewSecret, Threads = false, MinFreeBytes = 0, JournalFileBytes = 1 << 20 }, _ => config, _time, NullLogger.Instance);
        _partition = new Partition(_store.Find(Orders) ?? await _store.CreateAsync(Orders, "orders", config), new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance);
        _partition.Lead(new LeaderEpoch(1));
    }

    private ValueTask LosePowerAsync()
    {
        _disk.LosePower();
        return StartAsync();
    }

    private void Checkpoint()
    {
        _store.FlushOnce();
        _store.CheckpointOnce();
    }

    private void Send(Range sequences)
    {
        for (var sequence = sequences.Start.Value; sequence < sequences.End.Value; sequence++)
        {
            var outcome = Append(producer: 7, sequence);
            Assert.Equal((ErrorCode.None, sequence), (outcome.Error, outcome.BaseOffset.Value));
        }
    }

    private AppendOutcome Append(long producer, int sequence)
    {
        using var builder = new RecordBatchBuilder { ProducerId = producer, ProducerEpoch = (short)Math.Min(0, producer), BaseSequence = sequence };
        return _partition.Append(new ReadOnlySequence<byte>(builder.Append(_time.GetUtcNow().ToUnixTimeMilliseconds(), null, new byte[8192]).Build()), new AppendOptions(-1));
    }

    private string CheckpointText() => Encoding.UTF8.GetString(AtomicFile.Read(_disk, "/data/log-checkpoint"));

    private IEnumerable<long> HeadersToRead() => _partition.Log.RecoverProducers(known => known.Batches.Select(batch => batch.BaseOffset.Value).ToList());

    private IEnumerable<string> FilesOf(string suffix) => _disk.List("/data/topics/orders-0").Select(file => file.Name).Where(name => name.EndsWith(suffix, StringComparison.Ordinal));
}
