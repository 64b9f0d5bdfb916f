using System.Buffers;
using System.Buffers.Binary;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Storage;

/// <summary>The store opens on a disk without a free byte. It serves reads and deletions, and writes the journal only when a checkpoint covers the old one.</summary>
public class StartWithoutRoomTests
{
    private const int Batches = 10;
    private static readonly TopicIdPartition Orders = SmallStore.Orders, Clicks = Orders with { Partition = 1 };

    // Two batches in each segment.
    private static readonly LogConfig Config = LogConfig.Default with { SegmentBytes = 50_000 };

    private SimulatedDisk _disk = new(new Random(1));
    private SyncMode _sync = SyncMode.Commit;
    private LogStore _store = null!;

    [Theory, InlineData(true), InlineData(false)]
    public async Task Records_are_read_at_once_and_appended_after_a_checkpoint(bool isSettled)
    {
        await FillAsync(Orders);
        if (isSettled)
        {
            _store.SettleOnce();
        }

        Restart(capacity: _disk.UsedBytes);
        Assert.True(_store.IsFull);
        AssertHas(Orders, from: 0, to: Batches);
        Assert.Equal(LogFault.StorageFull, Append(Orders));

        _disk.Capacity = long.MaxValue;
        _store.CheckpointOnce();
        Assert.Equal(LogFault.None, Append(Orders));
        _disk.LosePower();
        Open();
        AssertHas(Orders, from: 0, to: Batches + 1);
    }

    /// <summary>The journal's old files have room, so this round would be written. It would replace the only copy of the records.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task A_commit_waits_until_a_checkpoint_covers_the_old_journal(bool getsRoom)
    {
        await FillAsync(Orders);
        Restart(capacity: 0);
        var log = _store.Find(Orders)!;
        log.Config = Config with { MayUseReserve = true };
        Assert.Equal(LogFault.None, Append(Orders));
        Assert.Equal(Batches, log.FlushedOffset.Value);
        _disk.Capacity = getsRoom ? long.MaxValue : 0;
        _store.CheckpointOnce();
        Assert.Equal(getsRoom, _store.FlushOnce());

        _disk.LosePower();
        Restart(capacity: 0);
        AssertHas(Orders, from: 0, to: Batches + (getsRoom ? 1 : 0));
    }

    [Fact]
    public async Task A_deleted_log_makes_room_for_the_others()
    {
        await FillAsync(Orders, Clicks);
        _store.SettleOnce();
        Restart(_disk.UsedBytes - 50_000);
        Assert.True(_store.LacksRoom);

        await _store.DeleteAsync(Orders);
        _store.CheckpointOnce();
        Assert.Equal(LogFault.None, Append(Clicks));
        _disk.LosePower();
        Open();
        Assert.Null(_store.Find(Orders));
        AssertHas(Clicks, from: 0, to: Batches + 1);
    }

    /// <summary>It kept its two files until the next restart, and so wrote eight times as many checkpoints.</summary>
    [Fact]
    public async Task The_journal_grows_when_the_disk_has_room_again()
    {
        await FillAsync(Orders);
        Restart(capacity: 0);
        Assert.Equal(2 << 20, _store.JournalLoad.FileBytesLimit);

        foreach (var (freeMebi, limitMebi) in (ReadOnlySpan<(long, long)>)[(84, 10), (20, 10), (100_000, 1024)])
        {
            _disk.Capacity = _disk.UsedBytes + (freeMebi << 20);
            _store.CheckpointOnce();
            Assert.Equal(limitMebi, _store.JournalLoad.FileBytesLimit >> 20);
        }
    }

    /// <summary>The health check asks for a restart only when the disk is not full.</summary>
    [Fact]
    public async Task A_store_that_fails_meanwhile_does_not_call_the_disk_full_for_ever()
    {
        await FillAsync(Orders);
        Restart(capacity: 0);
        _disk.Capacity = long.MaxValue;
        _disk.FailFlushAfter(0);
        _store.CheckpointOnce();
        Assert.NotNull(_store.Failure);
        Assert.Equal((false, false), (_store.IsFull, _store.LacksRoom));
    }

    [Fact]
    public async Task A_truncation_in_the_journal_needs_room()
    {
        await FillAsync(Orders);
        _store.CheckpointOnce();
        _disk.Capacity = _disk.UsedBytes + 4096;
        await Assert.ThrowsAnyAsync<IOException>(async () => await _store.Find(Orders)!.TruncateAsync(new Offset(3)));

        Assert.Contains("no room", Assert.Throws<StorageFullException>(() => Restart(capacity: 0)).Message, StringComparison.Ordinal);
        Restart(long.MaxValue);
        AssertHas(Orders, from: 0, to: 3);
    }

    [Fact]
    public async Task Records_that_clients_can_read_after_such_a_start_are_on_disk()
    {
        _sync = SyncMode.None;
        await FillAsync(Orders);
        _sync = SyncMode.Commit;
        Restart(capacity: 0);

        _disk.LosePower();
        Restart(capacity: 0);
        AssertHas(Orders, from: 0, to: Batches);
    }

    /// <summary>Each process writes <c>log-starts</c>, and no checkpoint comes in between.</summary>
    [Theory, InlineData(true), InlineData(false)]
    [Trait("scaled", "simulation")]
    public async Task Deletions_of_earlier_processes_last_whenever_the_power_goes(bool hasStoppedCleanly)
    {
        for (var seed = 0; seed < TestSize.Of(12, 60); seed++)
        {
            _disk = new SimulatedDisk(new Random(seed));
            await FillAsync(Orders, Clicks);
            _store.CheckpointOnce();
            _disk.Capacity = 0;
            var told = 1 + (seed % 2);
            for (var start = 1; start <= told; start++)
            {
                await DeleteAsync(Clicks, start);
            }

            if (hasStoppedCleanly)
            {
                _disk.Capacity = long.MaxValue;
                await _store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
            }

            Restart(capacity: 0);
            await DeleteAsync(Orders, 4);
            Restart(capacity: 0);
            _disk.LosePowerAfter(seed / 2 % 6);
            try
            {
                await DeleteAsync(Clicks, 6);
                told = 6;
            }
            catch (PowerLossException)
            {
                // The test goes on with the next start.
            }

            _disk.LosePower();
            Restart(capacity: 0);
            AssertHas(Orders, from: 4, to: Batches);
            AssertHas(Clicks, from: _store.Find(Clicks)!.StartOffset.Value == 6 ? 6 : told, to: Batches);
        }
    }

    [Fact]
    public async Task Deletions_last_that_an_older_version_wrote_without_numbers()
    {
        const string Path = "/data/log-starts";
        await FillAsync(Orders, Clicks);
        _store.CheckpointOnce();
        _disk.Capacity = 0;
        await DeleteAsync(Orders, 2);
        await DeleteAsync(Orders, 4);
        var halves = AtomicFile.Read(_disk, Path).Chunk(32 << 10).ToList();
        foreach (var half in halves)
        {
            half.AsSpan(^sizeof(long)).Clear();
            BinaryPrimitives.WriteUInt32BigEndian(half, Crc32C.Compute(half.AsSpan(4)));
        }

        using (var file = _disk.Open(Path, FileOpenMode.Existing, FileAccessHint.Buffered))
        {
            file.Write([.. halves[0], .. halves[1]], 0);
            file.Flush();
        }

        Restart(capacity: 0);
        AssertHas(Orders, from: 4, to: Batches);
        await DeleteAsync(Clicks, 2);
        await DeleteAsync(Clicks, 6);
        _disk.LosePower();
        Restart(capacity: 0);
        AssertHas(Orders, from: 4, to: Batches);
        AssertHas(Clicks, from: 6, to: Batches);
    }

    /// <summary>They took all entries of <c>log-starts</c>, and no restart gave any back.</summary>
    [Fact]
    public async Task Deletions_that_free_nothing_do_not_keep_others_from_making_room()
    {
        await FillAsync(Orders);
        var small = await _store.CreateAsync("small", [.. Enumerable.Range(0, 750).Select(partition => new TopicIdPartition(new Guid(2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), partition))], Config);
        using var builder = new RecordBatchBuilder();
        var batch = builder.Append(1, null, [1]).Build();
        RecordBatchHeader.TryRead(batch, out var header);
        Assert.All(small, log => Assert.Equal(LogFault.None, log.Append(new ReadOnlySequence<byte>(batch), header, Offset.Zero, new LeaderEpoch(1)).Fault));
        _store.FlushOnce();
        _store.CheckpointOnce();
        Restart(capacity: 0);

        foreach (var log in small)
        {
            Assert.True(await Xunit.Record.ExceptionAsync(() => DeleteAsync(log.Id, 1)) is null or StorageFullException);
        }

        var before = _disk.UsedBytes;
        await DeleteAsync(Orders, 4);
        Assert.InRange(before - _disk.UsedBytes, 80_000, long.MaxValue);
    }

    [Fact]
    public void A_new_data_folder_needs_room_for_its_first_checkpoint()
    {
        _disk.CreateFolder("/data/topics");
        _disk.CreateFolder("/data/journal");
        Assert.Contains("no room", Assert.ThrowsAny<IOException>(() => Restart(capacity: 0)).Message, StringComparison.Ordinal);
    }

    private async Task FillAsync(params TopicIdPartition[] ids)
    {
        Open();
        foreach (var id in ids)
        {
            var log = await _store.CreateAsync(id, "orders", Config);
            for (var i = 0; i < Batches; i++)
            {
                Assert.Equal(LogFault.None, Append(id));
            }

            log.TakeProducerSnapshot(log.EndOffset, []);
        }
    }

    private async Task DeleteAsync(TopicIdPartition id, int start)
    {
        var deletion = _store.Find(id)!.AdvanceStartOffsetAsync(new Offset(start));
        Assert.True(deletion.IsCompleted);
        await deletion;
    }

    private void AssertHas(TopicIdPartition id, int from, int to)
    {
        var log = _store.Find(id)!;
        Assert.Null(log.FenceReason);
        Assert.Equal((from, to), (log.StartOffset.Value, log.FlushedOffset.Value));
        for (var offset = from; offset < to; offset++)
        {
            using var records = log.Read(new Offset(offset), log.EndOffset, 1, atLeastOneBatch: true).Records!;
            var bytes = new ArrayBufferWriter<byte>();
            records.CopyTo(bytes);
            Assert.True(bytes.WrittenSpan.IndexOf(ValueAt(offset)) > 0, $"Offset {offset} has another value.");
        }
    }

    private static byte[] ValueAt(long offset) => [.. Enumerable.Repeat((byte)(offset + 1), 20_000)];

    private LogFault Append(TopicIdPartition id)
    {
        var log = _store.Find(id)!;
        using var builder = new RecordBatchBuilder();
        var bytes = builder.Append(1, null, ValueAt(log.EndOffset.Value)).Build();
        RecordBatchHeader.TryRead(bytes, out var header);
        var fault = log.Append(new ReadOnlySequence<byte>(bytes), header, log.EndOffset, new LeaderEpoch(1)).Fault;
        _store.FlushOnce();
        return fault;
    }

    /// <param name="capacity">The size of the disk. With 0, another program takes all that the store frees.</param>
    private void Restart(long capacity)
    {
        _disk.Kill();
        _disk.Capacity = capacity;
        Open();
    }

    private void Open() => _store = LogStore.Open(
        _disk, new LogStoreOptions { DataDir = "/data", NewSecret = _disk.NewSecret, Threads = false, MinFreeBytes = 0, Sync = _sync, JournalFileBytes = 1 << 20 }, _ => Config, new FakeTimeProvider(),
        NullLogger.Instance);
}
