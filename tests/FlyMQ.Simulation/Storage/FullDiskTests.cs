using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Simulation.Storage;

/// <summary><c>storage.min_free_bytes</c>: who is refused below it, who is not, and that everybody goes on when there is room again.</summary>
public class FullDiskTests
{
    private const long MinFreeBytes = 1 << 20;
    private const int JournalFileBytes = 1 << 20;

    private readonly SimulatedDisk _disk = new(new Random(1));
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public async Task Below_the_reserve_clients_are_refused_and_internal_topics_go_on()
    {
        var store = Open();
        var orders = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default);
        var offsets = await store.CreateAsync(
            new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2), 0), "__consumer_offsets", LogConfig.Default with { MayUseReserve = true });
        Assert.Equal(LogFault.None, Append(store, orders));
        _disk.Capacity = _disk.UsedBytes + MinFreeBytes - 1;
        store.WatchSpaceOnce();
        Assert.True(store.IsFull);
        Assert.Equal(LogFault.StorageFull, Append(store, orders));
        Assert.Equal(LogFault.None, Append(store, offsets));
        Assert.NotNull(orders.Read(Offset.Zero, orders.EndOffset, 1, atLeastOneBatch: true).Records);
        _disk.Capacity = _disk.UsedBytes + (2 * MinFreeBytes);
        store.WatchSpaceOnce();
        Assert.False(store.IsFull);
        Assert.Equal(LogFault.None, Append(store, orders));
        Assert.Equal(new Offset(2), orders.FlushedOffset);
        await store.DisposeAsync();
    }

    [Fact]
    public async Task A_request_keeps_its_first_look_at_the_disk_within_the_limit_on_bursts()
    {
        await using var store = Open();
        var orders = await store.CreateAsync(new TopicIdPartition(Guid.NewGuid(), 0), "orders", LogConfig.Default);
        Assert.Equal(LogFault.StorageFull, Append(store, orders, diskWasFull: true));

        _disk.Capacity = _disk.UsedBytes + MinFreeBytes - 1;
        store.WatchSpaceOnce();
        Assert.Equal((true, LogFault.None), (store.IsFull, Append(store, orders, diskWasFull: false)));

        _disk.Capacity = _disk.UsedBytes + (MinFreeBytes / 2);
        store.WatchSpaceOnce();
        Assert.Equal(LogFault.StorageFull, Append(store, orders, diskWasFull: false));
    }

    /// <summary>Each shard had a limit of its own. All together took the last byte before the settler looked at the disk, and the store did not open again.</summary>
    [Theory]
    [InlineData(1000, false)]
    [InlineData(100_000, false)]
    [InlineData(100_000, true)]
    public async Task A_burst_on_the_logs_of_all_groups_leaves_room_to_start(int valueBytes, bool looksMeanwhile)
    {
        const long reserve = 8 << 20;
        var store = Open(reserve);
        var logs = await store.CreateAsync(
            "__consumer_offsets", [.. Enumerable.Range(0, 10).Select(p => new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2), p))], LogConfig.Default with { MayUseReserve = true });
        _disk.Capacity = _disk.UsedBytes + (reserve / 4) + 200_000;
        store.WatchSpaceOnce();

        Assert.False(store.IsReserveAtRisk);
        var faults = new List<LogFault>();
        for (var i = 0; i * valueBytes < reserve / 4 && !store.IsReserveLow; i++)
        {
            var wasAtRisk = store.IsReserveAtRisk;
            faults.Add(Append(store, logs[i % logs.Count], flush: !looksMeanwhile, valueBytes));
            Assert.True(wasAtRisk || faults[^1] == LogFault.None);
            if (looksMeanwhile)
            {
                store.WatchSpaceOnce();
            }
        }

        store.FlushOnce();
        _disk.Kill();
        await using var again = Open(reserve);

        Assert.Equal([LogFault.None, LogFault.StorageFull], faults.Distinct());
        Assert.Equal(faults.Count(fault => fault == LogFault.None), again.Logs.Sum(log => log.EndOffset.Value));
        // The start has taken a little of its eighth.
        Assert.InRange(_disk.FreeBytes("/data"), reserve / 10, reserve / 4);
    }

    /// <summary>A fast disk takes more than the reserve between two looks.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_burst_of_produces_leaves_half_of_the_reserve(bool looksMeanwhile)
    {
        var store = Open();
        var orders = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default);
        _disk.Capacity = _disk.UsedBytes + (6 * MinFreeBytes);
        store.WatchSpaceOnce();

        while (Append(store, orders, valueBytes: 50_000) == LogFault.None)
        {
            if (looksMeanwhile)
            {
                store.WatchSpaceOnce();
            }
        }

        _disk.Kill();
        await using var again = Open();

        Assert.Equal(orders.EndOffset, again.Find(orders.Id)!.EndOffset);
        Assert.InRange(_disk.FreeBytes("/data"), MinFreeBytes * 0.4, MinFreeBytes);
    }

    [Fact]
    public async Task Records_that_were_settled_and_deleted_do_not_count_against_later_ones()
    {
        await using var store = Open();
        var orders = await store.CreateAsync(
            new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default with { SegmentBytes = 300_000 });
        _disk.Capacity = _disk.UsedBytes + (6 * MinFreeBytes);

        for (var i = 0; i < 100; i++)
        {
            store.WatchSpaceOnce();
            Assert.Equal(LogFault.None, Append(store, orders, valueBytes: 200_000));
            orders.TakeProducerSnapshot(orders.EndOffset, []);
            await orders.AdvanceStartOffsetAsync(new Offset(i));
            store.CheckpointOnce();
        }
    }

    /// <summary>Commits took the room that was kept for the indexes while the checkpoint was under way. The indexes then took the last byte.</summary>
    [Fact]
    public async Task Closed_segments_get_their_indexes_only_when_the_disk_has_room_for_them()
    {
        const int segments = 100;
        var store = Open();
        var orders = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default with { SegmentBytes = 6000 });
        for (var i = 0; i <= segments; i++)
        {
            Assert.Equal((LogFault.None, LogFault.None), (Append(store, orders, valueBytes: 4100), Append(store, orders, valueBytes: 1)));
        }

        _disk.Open($"/data/topics/orders-0/{0:D20}.index", FileOpenMode.OpenOrCreate, FileAccessHint.Buffered).Write("of an earlier life"u8, 0);
        Assert.True(store.BeginCheckpointOnce());
        _disk.Capacity = _disk.UsedBytes + (MinFreeBytes / 4);
        store.FlushCheckpointOnce();
        store.EndCheckpointOnce();
        Assert.Equal(0, Indexes());
        AssertReadable(orders);
        _disk.LosePower();

        await using var again = Open();
        AssertReadable(again.Find(orders.Id)!);
        again.CheckpointOnce();
        Assert.Equal(0, Indexes());
        Assert.InRange(_disk.FreeBytes("/data"), MinFreeBytes / 8, MinFreeBytes);

        _disk.Capacity = long.MaxValue;
        again.CheckpointOnce();
        Assert.Equal(2 * segments, Indexes());
        AssertReadable(again.Find(orders.Id)!);

        int Indexes() => _disk.Paths.Count(path => path.EndsWith("index", StringComparison.Ordinal));

        static void AssertReadable(IPartitionLog log) => Assert.All(Enumerable.Range(0, 2 * segments), offset =>
        {
            var read = log.Read(new Offset(offset), log.EndOffset, 1, atLeastOneBatch: true);
            using var records = read.Records!;
            Assert.Equal((offset + 1, offset % 2 == 0), (read.NextOffset.Value, records.Length > 4100));
        });
    }

    /// <summary>Each deletion took a page of the journal and freed nothing. Some ten thousand took the last byte, and the store did not open again.</summary>
    [Fact]
    public async Task Deleting_one_record_after_the_other_leaves_room_to_start()
    {
        const int records = 300;
        var store = Open();
        var orders = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default);
        Assert.All(Enumerable.Range(0, records), _ => Append(store, orders, flush: false, valueBytes: 1));
        store.FlushOnce();
        store.CheckpointOnce();
        _disk.Capacity = _disk.UsedBytes + (MinFreeBytes / 4);
        store.WatchSpaceOnce();

        for (var start = 1; start < records; start++)
        {
            await orders.AdvanceStartOffsetAsync(new Offset(start));
        }

        // The last mark may have begun just before the limit.
        Assert.InRange(_disk.FreeBytes("/data"), (MinFreeBytes / 8) - 4096, MinFreeBytes);
        _disk.LosePower();
        await using var again = Open();
        Assert.Equal(new Offset(records - 1), again.Find(orders.Id)!.StartOffset);
    }

    /// <summary>Otherwise commits would wait for a settler that has nothing to do.</summary>
    [Fact]
    public async Task A_store_that_has_settled_everything_is_at_risk_only_if_its_reserve_is_low()
    {
        await using var store = Open();
        Append(store, await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default));
        store.SettleOnce();
        foreach (var lacking in (int[])[0, 1])
        {
            _disk.Capacity = _disk.UsedBytes + (MinFreeBytes / 4) - lacking;
            store.WatchSpaceOnce();
            Assert.Equal((lacking > 0, lacking > 0), (store.IsReserveLow, store.IsReserveAtRisk));
        }
    }

    [Fact]
    public async Task The_largest_reserve_does_not_overflow_into_none()
    {
        await using var store = Open(minFreeBytes: long.MaxValue);
        await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default);
        store.WatchSpaceOnce();

        Assert.Equal((true, long.MaxValue), (store.IsFull, store.FreeBytesNeeded));
        Assert.StartsWith("The disk is full", store.RefusalOf(newLogs: 1), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Once_groups_have_stopped_their_logs_take_small_batches_however_little_is_free()
    {
        var store = Open(minFreeBytes: 64 << 20);
        var offsets = await store.CreateAsync(
            new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2), 0), "__consumer_offsets", LogConfig.Default with { MayUseReserve = true });
        _disk.Capacity = _disk.UsedBytes + (4 << 20);
        store.WatchSpaceOnce();

        Assert.Equal((true, LogFault.None, LogFault.StorageFull), (store.IsReserveLow, Append(store, offsets), Append(store, offsets, valueBytes: 600_000)));

        _disk.Capacity = long.MaxValue;
        store.WatchSpaceOnce();
        Assert.Equal(LogFault.None, Append(store, offsets, valueBytes: 600_000));
        await store.DisposeAsync();
    }

    /// <summary>Nothing kept room for the indexes of closed segments. They took the last byte, and the store did not open again.</summary>
    [Theory]
    [InlineData(20)]
    [InlineData(400)]
    public async Task Files_that_come_after_an_append_have_room_when_the_store_opens_after_a_crash(int logs)
    {
        var config = LogConfig.Default with { SegmentBytes = 6000 };
        var store = Open();
        var all = new List<IPartitionLog>();
        for (var i = 0; i < logs; i++)
        {
            all.Add(await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), i), "orders", config));
        }

        store.CheckpointOnce();
        _disk.Capacity = _disk.UsedBytes + (16 << 20);
        while (!store.IsFull)
        {
            // The second batch gives a segment an entry in its offset index.
            all.ForEach(log => Assert.Equal((LogFault.None, LogFault.None), (Append(store, log, flush: false, valueBytes: 4100), Append(store, log, flush: false, valueBytes: 1))));
            while (store.FlushOnce())
            {
            }

            store.SettleOnce();
            store.WatchSpaceOnce();
        }

        _disk.Kill();
        await using var again = Open();

        Assert.All(all, log => Assert.Equal((true, log.EndOffset), (log.EndOffset.Value >= 2, again.Find(log.Id)!.EndOffset)));
        Assert.InRange(_disk.FreeBytes("/data"), MinFreeBytes / 2, long.MaxValue);
    }

    [Fact]
    public async Task Records_without_room_in_the_journal_are_acknowledged_once_there_is_some_and_then_kept()
    {
        var store = Open(minFreeBytes: 0);
        var id = new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);
        var orders = await store.CreateAsync(id, "orders", LogConfig.Default);
        Assert.Equal(LogFault.None, Append(store, orders));
        _disk.Capacity = _disk.UsedBytes;
        Assert.Equal(LogFault.None, Append(store, orders));
        Assert.Equal(new Offset(1), orders.FlushedOffset);
        Assert.Null(store.Failure);
        Assert.Equal((true, true), (store.IsFull, store.LacksRoom));
        Assert.Equal(LogFault.StorageFull, Append(store, orders, flush: false));

        _disk.Capacity = long.MaxValue;
        Assert.True(store.FlushOnce());
        Assert.Equal((false, false), (store.IsFull, store.LacksRoom));
        Assert.Equal(new Offset(2), orders.FlushedOffset);
        Assert.Equal(LogFault.None, Append(store, orders));
        Assert.Equal(new Offset(3), orders.FlushedOffset);
        _disk.Kill();
        Assert.Equal(new Offset(3), Open(minFreeBytes: 0).Find(id)!.EndOffset);
    }

    [Fact]
    public async Task Without_room_for_the_journal_internal_topics_go_on_for_as_long_as_there_is_memory_and_deletions_fail_at_once()
    {
        var store = Open(minFreeBytes: 0);
        var offsets = await store.CreateAsync(
            new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2), 0), "__consumer_offsets", LogConfig.Default with { MayUseReserve = true });
        Assert.Equal(LogFault.None, Append(store, offsets));
        _disk.Capacity = _disk.UsedBytes;
        var taken = 0;
        while (Append(store, offsets) is var fault && fault != LogFault.StorageFull)
        {
            Assert.Equal(LogFault.None, fault);
            Assert.True(++taken < 100_000, "nothing bounds what waits for the journal");
        }

        Assert.InRange(taken, 1, 100_000);
        await Assert.ThrowsAsync<StorageFullException>(() => offsets.AdvanceStartOffsetAsync(new Offset(1)).AsTask());

        _disk.Capacity = long.MaxValue;
        Assert.True(store.FlushOnce());
        store.SettleOnce();
        Assert.Equal(LogFault.None, Append(store, offsets));
        Assert.Equal(offsets.EndOffset, offsets.FlushedOffset);
        await store.DisposeAsync();
    }

    [Fact]
    public async Task A_stop_without_room_for_the_journal_leaves_no_marker_of_a_clean_one()
    {
        var store = Open(minFreeBytes: 0);
        var id = new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);
        var orders = await store.CreateAsync(id, "orders", LogConfig.Default);
        Append(store, orders);
        _disk.Capacity = _disk.UsedBytes;
        Append(store, orders);
        await store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        await store.DisposeAsync();
        _disk.Capacity = long.MaxValue;
        // The journal is replayed, so the record that was acknowledged is there, and the other, which nobody was told of, may be.
        Assert.True(Open(minFreeBytes: 0).Find(id)!.EndOffset >= new Offset(1));
    }

    [Fact]
    public async Task Records_that_cannot_be_settled_for_want_of_room_are_served_from_memory_and_settled_later()
    {
        var store = Open(minFreeBytes: 0);
        var orders = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default);
        for (var i = 0; i < 20; i++)
        {
            Assert.Equal(LogFault.None, Append(store, orders));
        }

        _disk.Capacity = _disk.UsedBytes;
        store.SettleOnce();
        store.CheckpointOnce();
        Assert.Null(store.Failure);
        Assert.True(store.LacksRoom);
        Assert.Equal((new Offset(20), Offset.Zero), (orders.FlushedOffset, orders.TailStartOffset));
        Assert.NotNull(orders.Read(new Offset(7), orders.EndOffset, 1, atLeastOneBatch: true).Records);
        _disk.Capacity = long.MaxValue;
        store.SettleOnce();
        Assert.Equal(new Offset(20), orders.TailStartOffset);
        Assert.False(store.LacksRoom);
        await store.DisposeAsync();
    }

    [Fact]
    [Trait("long", "faults")]
    public async Task A_recovery_without_room_ends_before_it_has_the_whole_journal_in_memory()
    {
        const int Batches = 40;
        var store = Open(minFreeBytes: 0);
        var orders = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default);
        for (var i = 0; i < Batches; i++)
        {
            Assert.Equal(LogFault.None, Append(store, orders, valueBytes: 1 << 20));
        }

        _disk.Kill();
        _disk.Capacity = _disk.UsedBytes;
        var progress = new RecoveryProgress(_time);
        Assert.Matches("no room.*storage.tail_memory_bytes", Assert.ThrowsAny<IOException>(() => Open(minFreeBytes: 0, progress)).Message);
        Assert.InRange(progress.ReplayedBytes, 1 << 20, Batches / 2 << 20);
    }

    /// <summary>The first log's batch finds no room, and the settler would keep all later batches in memory although their segment has them.</summary>
    [Fact]
    public async Task A_start_without_room_cuts_off_what_it_cannot_confirm()
    {
        var ids = Enumerable.Range(0, 2).Select(partition => new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), partition)).ToList();
        var store = Open(minFreeBytes: 0);
        List<byte[]> written = [];
        foreach (var (id, batches) in ids.Zip([1, 60]))
        {
            var log = await store.CreateAsync(id, "orders", LogConfig.Default);
            for (var i = 0; i < batches; i++)
            {
                Assert.Equal(LogFault.None, Append(store, log, valueBytes: 300_000, fill: (byte)(i + 1)));
                store.SettleOnce();
            }

            written.Add(SmallStore.BytesOf(log));
        }

        _disk.Kill();
        using (var first = _disk.Open(_disk.Paths.Single(path => path.Contains("orders-0", StringComparison.Ordinal) && path.EndsWith(".log", StringComparison.Ordinal)), FileOpenMode.Existing, FileAccessHint.Buffered))
        {
            first.Truncate(0);
        }

        _disk.Capacity = _disk.UsedBytes;
        store = Open(minFreeBytes: 0);

        Assert.All(ids, id => Assert.True(written[id.Partition].AsSpan().SequenceEqual(SmallStore.BytesOf(store.Find(id)!))));
    }

    /// <summary>Each shard of the groups may add a MiB to tails that are full. A start that had no room to settle refused to hold so much.</summary>
    [Fact]
    [Trait("long", "faults")]
    public async Task A_start_without_room_holds_what_groups_have_added_to_full_tails()
    {
        const int Shards = 30, ValueBytes = 300_000;
        static LogConfig ConfigOf(TopicIdPartition id) => LogConfig.Default with { MayUseReserve = id.Partition > 0 };
        var ids = Enumerable.Range(0, Shards + 1).Select(partition => new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), partition)).ToList();
        var store = Open(minFreeBytes: 0);
        List<byte[]> written = [];
        foreach (var id in ids)
        {
            var log = await store.CreateAsync(id, "orders", ConfigOf(id));
            while (log.Config.MayUseReserve ? log.EndOffset.Value * ValueBytes < LogConfig.UnsettledBytesWhenFull : !store.TailsAreFull)
            {
                Assert.Equal(LogFault.None, Append(store, log, valueBytes: ValueBytes));
            }

            written.Add(SmallStore.BytesOf(log));
        }

        _disk.Kill();
        _disk.Capacity = 0;
        store = Open(minFreeBytes: 0, configOf: ConfigOf);
        Assert.All(ids, id => Assert.True(written[id.Partition].AsSpan().SequenceEqual(SmallStore.BytesOf(store.Find(id)!))));
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_topic_that_is_deleted_for_its_room_leaves_a_full_disk_and_its_name_is_free(bool isSettled)
    {
        var store = Open(minFreeBytes: 0);
        var orders = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default);
        for (var i = 0; i < 20; i++)
        {
            Append(store, orders);
        }

        if (isSettled)
        {
            store.CheckpointOnce();
        }

        _disk.Capacity = _disk.UsedBytes;
        await store.DeleteAsync(orders.Id);
        Assert.DoesNotContain(_disk.Paths, path => path.Contains("orders", StringComparison.Ordinal));
        _disk.Capacity = long.MaxValue;
        var next = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 2), 0), "orders", LogConfig.Default);
        _disk.Kill();
        Assert.Equal(next.Id, Assert.Single(Open(minFreeBytes: 0).Logs).Id);
    }

    [Fact]
    public async Task A_topic_is_deleted_from_a_full_disk_when_its_own_files_have_the_last_handles()
    {
        var store = Open(minFreeBytes: 0);
        var orders = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default);
        Append(store, orders);
        store.SettleOnce();
        Assert.Contains(_disk.OpenPaths, path => path.Contains("orders", StringComparison.Ordinal));
        (_disk.Capacity, _disk.MaxHandles) = (_disk.UsedBytes, _disk.OpenHandles);
        await store.DeleteAsync(orders.Id);
        _disk.Kill();
        _disk.Capacity = long.MaxValue;
        Assert.Empty(Open(minFreeBytes: 0).Logs);
    }

    [Fact]
    public async Task Leader_epochs_whose_file_finds_no_room_are_written_by_the_next_checkpoint()
    {
        var store = Open(minFreeBytes: 0);
        var id = new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);
        Append(store, await store.CreateAsync(id, "orders", LogConfig.Default));
        // Room for the segment and for the new file of epochs, and none for the block that its name needs.
        _disk.Capacity = _disk.UsedBytes + (2 * 4096);
        store.CheckpointOnce();
        _disk.Capacity = long.MaxValue;
        store.CheckpointOnce();
        _disk.LosePower();
        Assert.Equal(new LeaderEpoch(1), Open(minFreeBytes: 0).Find(id)!.LatestEpoch);
    }

    [Theory, InlineData(0), InlineData(MinFreeBytes)]
    public async Task The_journals_next_file_is_prepared_only_when_the_reserve_stays_free(long minFreeBytes)
    {
        var store = Open(minFreeBytes);
        var orders = await store.CreateAsync(new TopicIdPartition(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0), "orders", LogConfig.Default);
        while (store.JournalLoad.FileBytes < JournalFileBytes / 2)
        {
            Assert.Equal(LogFault.None, Append(store, orders));
        }

        _disk.Capacity = _disk.UsedBytes + JournalFileBytes + minFreeBytes - 1;
        _disk.Opened.Clear();
        store.PrepareJournalOnce();
        Assert.Empty(_disk.Opened);

        _disk.Capacity++;
        store.PrepareJournalOnce();
        Assert.StartsWith("/data/journal/", Assert.Single(_disk.Opened), StringComparison.Ordinal);
        Assert.Equal(minFreeBytes, _disk.FreeBytes("/data"));
        await store.DisposeAsync();
    }

    private static LogFault Append(LogStore store, IPartitionLog log, bool flush = true, int valueBytes = 1000, bool? diskWasFull = null, byte fill = 0)
    {
        using var builder = new RecordBatchBuilder();
        var value = new byte[valueBytes];
        value.AsSpan().Fill(fill);
        builder.Append(1, null, value);
        var bytes = builder.Build();
        RecordBatchHeader.TryRead(bytes, out var header);
        var fault = log.Append(new ReadOnlySequence<byte>(bytes), header, log.EndOffset, new LeaderEpoch(1), diskWasFull).Fault;
        if (flush)
        {
            store.FlushOnce();
        }

        return fault;
    }

    private LogStore Open(long minFreeBytes = MinFreeBytes, RecoveryProgress? progress = null, Func<TopicIdPartition, LogConfig>? configOf = null) => LogStore.Open(
        _disk, new LogStoreOptions { DataDir = "/data", NewSecret = _disk.NewSecret, Threads = false, MinFreeBytes = minFreeBytes, JournalFileBytes = JournalFileBytes, ChunkBytes = 64 << 10, TailMemoryBytes = 4 << 20 },
        configOf ?? (_ => LogConfig.Default), _time, NullLogger.Instance, progress);
}
