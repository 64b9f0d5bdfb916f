using System.Buffers;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Partitions;

/// <summary>A disk without a free byte has no room for a checkpoint. Retention and DeleteRecords make room all the same.</summary>
public class RoomComesBackTests
{
    private const int Batches = 10, ValueBytes = 20_000;
    private const long NoProducer = -1, Producer = 7;
    private static readonly TopicIdPartition Orders = new(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);

    // Two batches in each segment.
    private static readonly LogConfig Config = LogConfig.Default with { SegmentBytes = 50_000, RetentionMs = 3_600_000 };

    private readonly FakeTimeProvider _time = new();
    private SimulatedDisk _disk = new(new Random(1));
    private LogStore _store = null!;
    private Partition _partition = null!;

    private IEnumerable<string> SegmentFiles => _disk.Paths.Where(path => path.EndsWith(".log", StringComparison.Ordinal));

    [Theory, InlineData(true), InlineData(false)]
    public async Task Retention_makes_room_on_a_disk_without_a_free_byte(bool isCheckpointed)
    {
        await FillAsync(NoProducer, isCheckpointed);
        _time.Advance(TimeSpan.FromHours(2));
        _partition.Log.ApplyRetention();

        Assert.InRange(_disk.FreeBytes("/data"), Batches * ValueBytes, long.MaxValue);
        Assert.Empty(SegmentFiles);
        Assert.Equal(Batches, _partition.Log.StartOffset.Value);
        await RestartAsync();
        Assert.Null(_partition.Log.FenceReason);
        Assert.Equal((Batches, Batches), (_partition.Log.StartOffset.Value, _partition.Log.EndOffset.Value));
    }

    [Fact]
    public async Task A_client_deletes_records_while_the_journal_has_no_room()
    {
        await FillAsync(NoProducer, isCheckpointed: true);
        Send(NoProducer, Batches);
        Assert.True(_store.LacksRoom);

        var outcome = await _partition.DeleteRecordsAsync(new Offset(5), AppendOrigin.Client);
        Assert.Equal(new DeleteRecordsOutcome(ErrorCode.None, new Offset(5)), outcome);
        Assert.InRange(_disk.FreeBytes("/data"), 3 * ValueBytes, long.MaxValue);
        await RestartAsync();
        Assert.Null(_partition.Log.FenceReason);
        Assert.Equal(5, _partition.Log.StartOffset.Value);
        Assert.Equal(LogFault.None, _partition.Log.Read(new Offset(5), new Offset(Batches), 1, atLeastOneBatch: true).Fault);
    }

    /// <summary>The request waited until the disk had room, and so did a stop.</summary>
    [Fact]
    public async Task A_deletion_of_records_that_is_the_first_to_find_no_room_in_the_journal_does_not_wait_for_any()
    {
        await FillAsync(NoProducer, isCheckpointed: true);
        Assert.False(_store.LacksRoom);

        var deletion = _partition.DeleteRecordsAsync(new Offset(5), AppendOrigin.Client);
        Assert.True(deletion.IsCompleted);
        Assert.Equal(new DeleteRecordsOutcome(ErrorCode.None, new Offset(5)), await deletion);
        await RestartAsync();
        Assert.Equal(5, _partition.Log.StartOffset.Value);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Segments_stay_until_a_snapshot_has_their_producers_whenever_the_power_goes(bool isCheckpointed)
    {
        for (var changes = 0; changes < 60; changes++)
        {
            _disk = new SimulatedDisk(new Random(changes));
            await FillAsync(Producer, isCheckpointed);
            _time.Advance(TimeSpan.FromHours(2));
            _disk.LosePowerAfter(changes);
            try
            {
                _partition.Log.ApplyRetention();
                // The last snapshot is at the base of the last segment, and the disk has no room for another.
                Assert.Single(SegmentFiles);
                _store.CheckpointOnce();
                Assert.Empty(SegmentFiles);
            }
            catch (PowerLossException)
            {
                // The test goes on with the next start.
            }

            var told = _partition.Log.StartOffset;
            await RestartAsync();
            Assert.Null(_partition.Log.FenceReason);
            Assert.True(_partition.Log.StartOffset >= told);
            Assert.Equal(Batches - 1, Assert.Single(_partition.Producers()).LastSequence);
        }
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Segments_that_a_recovery_of_producers_has_pinned_are_deleted_afterwards(bool powerGoesFirst)
    {
        await FillAsync(Producer, isCheckpointed: true);
        _time.Advance(TimeSpan.FromHours(2));
        var before = SegmentFiles.Order().ToList();

        _partition.Log.RecoverProducers(_ => _partition.Log.ApplyRetention());

        Assert.Equal(before, SegmentFiles.Order());
        Assert.Equal(Batches, _partition.Log.StartOffset.Value);
        if (!powerGoesFirst)
        {
            _partition.Log.ApplyRetention();
            Assert.Equal([before[^1]], SegmentFiles);
        }

        await RestartAsync();
        Assert.Empty(SegmentFiles.Intersect(before[..^1]));
        Assert.Equal((null, Batches), (_partition.Log.FenceReason, _partition.Log.StartOffset.Value));
        Assert.Equal(Batches - 1, Assert.Single(_partition.Producers()).LastSequence);
    }

    [Fact]
    public async Task A_store_that_started_without_room_for_its_file_of_start_offsets_makes_the_file_later()
    {
        await OpenAsync();
        await _store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        await _store.DisposeAsync();
        _disk.Delete("/data/log-starts");
        _disk.Capacity = _disk.UsedBytes + 8192;
        await OpenAsync();
        Assert.Null(_store.Failure);
        Assert.DoesNotContain(_disk.Paths, path => path.StartsWith("/data/log-starts", StringComparison.Ordinal));

        _disk.Capacity = long.MaxValue;
        _store.CheckpointOnce();
        Assert.Contains("/data/log-starts", _disk.Paths);
    }

    private async Task FillAsync(long producerId, bool isCheckpointed)
    {
        await OpenAsync();
        for (var i = 0; i < Batches; i++)
        {
            Send(producerId, i);
        }

        _store.SettleOnce();
        if (isCheckpointed)
        {
            _store.CheckpointOnce();
        }

        _disk.Capacity = _disk.UsedBytes;
    }

    private Task RestartAsync()
    {
        _disk.StopFailing();
        _disk.LosePower();
        return OpenAsync();
    }

    private async Task OpenAsync()
    {
        _store = LogStore.Open(
            _disk, new LogStoreOptions { DataDir = "/data", NewSecret = _disk.NewSecret, Threads = false, MinFreeBytes = 0, JournalFileBytes = 1 << 20 }, _ => Config, _time, NullLogger.Instance);
        _partition = new Partition(await _store.CreateAsync(Orders, "orders", Config), new PartitionRules(), new ProducerOptions(), _time, NullLogger.Instance);
        _partition.Lead(new LeaderEpoch(1));
    }

    private void Send(long producerId, int sequence)
    {
        using var builder = producerId == NoProducer ? new RecordBatchBuilder() : new RecordBatchBuilder { ProducerId = producerId, ProducerEpoch = 0, BaseSequence = sequence };
        var batch = builder.Append(_time.GetUtcNow().ToUnixTimeMilliseconds(), null, new byte[ValueBytes]).Build();
        Assert.Equal(ErrorCode.None, _partition.Append(new ReadOnlySequence<byte>(batch), new AppendOptions(-1)).Error);
        _store.FlushOnce();
    }
}
