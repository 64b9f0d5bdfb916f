using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>The files that tell how far idempotent producers had come. A process may end at any of their writes.</summary>
public sealed class ProducerSnapshotTests : IDisposable
{
    private const int Reserve = 100 << 20;
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly ProducerSnapshotEntry Producer = new(7, 1, 2, new Offset(2), 0, 5, 0, new Offset(-1));
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-snapshots-").FullName;
    private readonly InterruptedFiles _files = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_snapshot_stays_whole_when_the_process_ends_while_it_writes_another_for_the_same_offset()
    {
        var store = Open();
        var log = await FillAsync(store);
        log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        _files.WhenOpened(".snapshot", () =>
        {
            File.WriteAllBytes(PathOfSnapshot, File.ReadAllBytes(PathOfSnapshot)[..20]);
            throw new IOException("The process ends here.");
        });
        store.CheckpointOnce();
        await store.DisposeAsync();

        _files.WhenOpened("", () => { });
        await using var again = Open();
        var found = again.Find(Orders)!.RecoverProducers();
        Assert.Equal((new Offset(3), Producer), (found.Offset, Assert.Single(found.Snapshot)));
    }

    [Fact]
    public async Task A_truncation_deletes_snapshots_after_a_checkpoint_says_that_the_log_is_shorter()
    {
        await using var store = Open();
        var log = await FillAsync(store);
        var wasThere = false;
        _files.WhenOpened("log-checkpoint.tmp", () => wasThere = File.Exists(PathOfSnapshot));
        await log.TruncateAsync(new Offset(1));
        Assert.True(wasThere);
        Assert.False(File.Exists(PathOfSnapshot));
        Assert.Empty(log.RecoverProducers().Snapshot);
    }

    [Fact]
    public async Task The_snapshot_at_the_base_of_a_segment_is_written_although_a_later_one_was_taken_meanwhile()
    {
        await using var store = Open();
        var batch = TestBatches.Batch(1, valueBytes: 1000);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 3 * batch.Length });
        for (var i = 0; i < 5; i++)
        {
            log.Append(batch, new LeaderEpoch(1));
            log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        }

        store.FlushOnce();
        store.CheckpointOnce();
        Assert.Equal([3, 5], OffsetsOfFiles("*.snapshot"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_batches_that_make_up_for_a_torn_snapshot_are_not_deleted_until_they_are_read(bool alsoCheckpointWhenSnapshotOpens)
    {
        await using var store = Open();
        var log = await DeleteRecordsBelowTornSnapshotAsync(store);
        if (alsoCheckpointWhenSnapshotOpens)
        {
            _files.WhenOpened(".snapshot", () => store.CheckpointOnce());
        }

        var found = log.RecoverProducers(known =>
        {
            // Another recovery that ends first releases only its own pin.
            log.RecoverProducers();
            // With a new snapshot, only the pin keeps the segments.
            log.TakeProducerSnapshot(new Offset(3), [Producer]);
            store.CheckpointOnce();
            return known with { Batches = [.. known.Batches] };
        });

        Assert.Equal((new Offset(2), Producer), (found.Offset, Assert.Single(found.Snapshot)));
        Assert.Equal([2, 3], found.Batches.Select(batch => batch.BaseOffset.Value));
        log.ApplyRetention();
        Assert.Equal([3], OffsetsOfFiles("*.log"));
    }

    [Fact]
    public async Task A_failed_recovery_of_producers_unpins_the_segments()
    {
        await using var store = Open();
        var log = await DeleteRecordsBelowTornSnapshotAsync(store);

        Assert.Throws<IOException>(() => log.RecoverProducers<int>(_ => throw new IOException("A header cannot be read.")));

        log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        store.CheckpointOnce();
        Assert.Equal([3], OffsetsOfFiles("*.log"));
    }

    [Fact]
    public async Task An_older_snapshot_does_not_replace_a_torn_one_if_the_batches_between_them_are_gone()
    {
        await using var store = Open();
        var log = await DeleteRecordsBelowTornSnapshotAsync(store);
        store.CheckpointOnce();

        var found = log.RecoverProducers();

        Assert.Equal((new Offset(3), 0), (found.Offset, found.Snapshot.Count));
    }

    [Fact]
    public async Task A_start_after_a_clean_stop_keeps_the_segments_that_make_up_for_a_damaged_snapshot()
    {
        Dictionary<string, byte[]> segments;
        await using (var store = Open(eraseSeconds: 0))
        {
            await DeleteRecordsBelowTornSnapshotAsync(store);
            segments = Directory.GetFiles(Path.GetDirectoryName(PathOfSnapshot)!, "*.log").ToDictionary(path => path, File.ReadAllBytes);
            await store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        }

        // A stop that is late does not wait for the thread that deletes files.
        segments.ToList().ForEach(segment => File.WriteAllBytes(segment.Key, segment.Value));
        var warnings = new LoggedLines();
        await using var again = Open(logger: warnings);

        Assert.Equal([2, 3], again.Find(Orders)!.RecoverProducers().Batches.Select(batch => batch.BaseOffset.Value));
        Assert.Single(warnings, line => line.Contains($"{PathOfSnapshot} is damaged", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_snapshot_that_was_found_damaged_lets_no_segment_go_until_it_is_written_again()
    {
        await using var store = Open();
        var log = await DeleteRecordsBelowTornSnapshotAsync(store);
        log.RecoverProducers();

        store.CheckpointOnce();
        Assert.Equal([2, 3], OffsetsOfFiles("*.log"));

        log.TakeProducerSnapshot(new Offset(3), [Producer]);
        store.CheckpointOnce();
        Assert.Equal([3], OffsetsOfFiles("*.log"));
        Assert.Equal([Producer], log.RecoverProducers().Snapshot);
    }

    [Fact]
    public async Task A_snapshot_that_was_damaged_after_a_clean_stop_lets_no_segment_go_later()
    {
        await using (var store = Open())
        {
            await FillFourSegmentsAsync(store);
            await store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        }

        TearSnapshot();
        await using var again = Open();
        var log = again.Find(Orders)!;
        await log.AdvanceStartOffsetAsync(new Offset(3));
        again.CheckpointOnce();

        Assert.Equal([2, 3], log.RecoverProducers().Batches.Select(batch => batch.BaseOffset.Value));
    }

    [Fact]
    public async Task A_snapshot_that_the_start_could_not_read_is_used_when_it_can_be_read_again()
    {
        await using (var store = Open())
        {
            await FillFourSegmentsAsync(store);
        }

        _files.WhenOpened(".snapshot", () => throw new IOException("Input/output error"));
        var warnings = new LoggedLines();
        await using var again = Open(logger: warnings);

        Assert.Single(warnings, line => line.Contains($"{PathOfSnapshot} is damaged or unreadable", StringComparison.Ordinal));
        var log = again.Find(Orders)!;
        Assert.Equal(new Offset(3), log.RecoverProducers().Offset);
        await log.AdvanceStartOffsetAsync(new Offset(3));
        again.CheckpointOnce();
        Assert.Equal([3], OffsetsOfFiles("*.log"));
    }

    [Fact]
    public async Task A_checkpoint_lets_no_segment_go_if_its_snapshot_is_found_damaged_meanwhile()
    {
        await using var store = Open();
        var log = await DeleteRecordsBelowTornSnapshotAsync(store);
        Assert.True(store.BeginCheckpointOnce());

        log.RecoverProducers();
        store.FlushCheckpointOnce();
        store.EndCheckpointOnce();

        Assert.Equal([2, 3], log.RecoverProducers().Batches.Select(batch => batch.BaseOffset.Value));
    }

    [Fact]
    public async Task A_snapshot_that_is_written_again_during_a_checkpoint_still_needs_a_flush()
    {
        await using var store = Open();
        var log = (PartitionLog)await FillWithoutCheckpointAsync(store);
        Assert.True(store.BeginCheckpointOnce());
        store.FlushCheckpointOnce();

        TearSnapshot();
        log.RecoverProducers();
        log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        log.Settled.Settle();
        store.EndCheckpointOnce();

        Assert.Equal([new Offset(3)], log.Snapshots.Unflushed);
    }

    [Fact]
    public async Task One_failed_read_does_not_get_a_snapshot_replaced_by_one_that_lacks_its_producers()
    {
        await using var store = Open();
        var log = await FillAsync(store);
        _files.WhenOpened(".snapshot", () => throw new IOException("Input/output error"));
        Assert.Empty(log.RecoverProducers().Snapshot);

        log.TakeProducerSnapshot(log.EndOffset, [Producer with { ProducerId = 8 }]);
        store.CheckpointOnce();

        Assert.Equal([Producer], log.RecoverProducers().Snapshot);
    }

    [Fact]
    public async Task A_snapshot_that_cannot_be_opened_does_not_fail_a_checkpoint_and_is_replaced()
    {
        var disk = new RefusingDisk();
        await using var store = Open(disk);
        var log = await FillWithoutCheckpointAsync(store);
        store.SettleOnce();
        disk.Refuses = (path, _) => path == PathOfSnapshot && File.Exists(path);
        Assert.Empty(log.RecoverProducers().Snapshot);

        store.CheckpointOnce();
        log.TakeProducerSnapshot(log.EndOffset, Producers(2));
        Assert.True(store.BeginCheckpointOnce());
        disk.Refuses = null;
        store.FlushCheckpointOnce();
        store.EndCheckpointOnce();

        Assert.Null(store.Failure);
        Assert.Equal(Producers(2), ReadSnapshotFile());
    }

    // A backup that was restored by another user leaves such files.
    [Fact]
    public async Task A_snapshot_that_may_only_be_read_lets_segments_go()
    {
        await using (var store = Open())
        {
            await FillFourSegmentsAsync(store);
        }

        await using var again = Open(new RefusingDisk { Refuses = (path, mode) => path == PathOfSnapshot && mode != FileOpenMode.Read });
        await again.Find(Orders)!.AdvanceStartOffsetAsync(new Offset(3));
        again.CheckpointOnce();

        Assert.Null(again.Failure);
        Assert.Equal([3], OffsetsOfFiles("*.log"));
    }

    [Fact]
    public async Task A_start_does_not_warn_of_a_damaged_snapshot_whose_producers_are_forgotten()
    {
        await using (var store = Open())
        {
            (await FillFourSegmentsAsync(store)).TakeProducerSnapshot(new Offset(4), []);
            await store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        }

        TearSnapshot();
        var warnings = new LoggedLines();
        await using var again = Open(logger: warnings);

        Assert.Equal(new Offset(4), again.Find(Orders)!.RecoverProducers().Offset);
        Assert.Empty(warnings);
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 2)]
    public async Task StartWithoutCheckpoint_reads_an_older_snapshot_before_it_relies_on_it(bool isTorn, int firstKept)
    {
        await StopWithSnapshotAtFourAsync();
        if (isTorn)
        {
            TearSnapshot();
        }

        await using var again = Open();
        var log = (PartitionLog)again.Find(Orders)!;
        await log.AdvanceStartOffsetAsync(new Offset(3));

        Assert.Equal(new Offset(firstKept), log.Settled.StartWithoutCheckpoint(recoveryPoint: new Offset(3)).FirstSegment);
    }

    [Fact]
    public async Task An_older_snapshot_is_flushed_once_a_file_handle_is_free()
    {
        await StopWithSnapshotAtFourAsync();
        var (files, warnings) = (new WatchedFiles(), new LoggedLines());
        await using var store = Open(files, logger: warnings);
        var snapshots = ((PartitionLog)store.Find(Orders)!).Snapshots;

        files.Before = RefuseHandlesOfSnapshots;
        Assert.False(snapshots.TryFlushOneBetween(new Offset(3), new Offset(3)));
        var calls = new List<(string, string)>();
        files.Before = (call, path) => calls.Add((call, path));

        Assert.True(snapshots.TryFlushOneBetween(new Offset(3), new Offset(3)));
        Assert.Contains((nameof(IFile.Flush), PathOfSnapshot), calls);
        Assert.Empty(warnings);
    }

    [Fact]
    public async Task A_start_without_a_file_handle_for_a_snapshot_fails_and_keeps_it()
    {
        await StopWithSnapshotAtFourAsync();

        Assert.Throws<TooManyOpenFilesException>(() => Open(new WatchedFiles { Before = RefuseHandlesOfSnapshots }));

        await using var store = Open();
        Assert.Equal(new Offset(4), store.Find(Orders)!.RecoverProducers().Offset);
    }

    [Fact]
    public async Task After_a_truncation_an_unread_torn_snapshot_does_not_replace_its_segment()
    {
        await StopWithSnapshotAtFourAsync();
        TearSnapshot();
        await using var store = Open();
        var log = store.Find(Orders)!;

        await log.TruncateAsync(new Offset(3));
        await log.AdvanceStartOffsetAsync(new Offset(3));
        store.CheckpointOnce();

        Assert.Contains(2, OffsetsOfFiles("*.log"));
        Assert.Equal([2], log.RecoverProducers().Batches.Select(batch => batch.BaseOffset.Value));
    }

    [Fact]
    public async Task A_read_beside_a_failing_flush_does_not_make_a_snapshot_intact()
    {
        var disk = new ThinVolume();
        await using var store = Open(disk);
        var log = (PartitionLog)await FillWithoutCheckpointAsync(store);
        store.SettleOnce();
        disk.FlushError = ThinVolume.NoSpace;
        disk.BeforeNextRead = () => Assert.Throws<StorageFullException>(log.Snapshots.Flush);

        log.RecoverProducers();

        Assert.Equal(Offset.Zero, log.Snapshots.Newest);
    }

    [Fact]
    public async Task A_checkpoint_reads_a_new_snapshot_back_without_dropping_its_pages()
    {
        var reads = 0;
        var disk = new ThinVolume { BeforeNextRead = () => reads++ };
        await using var store = Open(disk);

        await FillAsync(store);

        Assert.Equal((1, 0), (reads, disk.Drops));
    }

    [Fact]
    public async Task While_every_new_snapshot_is_lost_an_older_one_lets_segments_go_and_the_log_warns_once()
    {
        var (disk, warnings) = (new ThinVolume(), new LoggedLines());
        await using var store = Open(disk, logger: warnings);
        var log = (PartitionLog)await FillFourSegmentsAsync(store);
        await log.AdvanceStartOffsetAsync(new Offset(3));
        disk.FlushError = ThinVolume.NoSpace;

        for (var attempt = 0; attempt < 5; attempt++)
        {
            log.TakeProducerSnapshot(new Offset(4), [Producer]);
            store.CheckpointOnce();
        }

        Assert.Null(store.Failure);
        Assert.Equal([3], OffsetsOfFiles("*.log"));
        Assert.Single(warnings, line => line.Contains("4.snapshot is damaged", StringComparison.Ordinal));
        Assert.Empty(log.Snapshots.Unflushed);
    }

    [Fact]
    public async Task On_a_full_disk_another_error_of_a_snapshots_flush_fails_the_store_and_lets_no_segment_go()
    {
        await StopWithSnapshotAtFourAsync();
        var disk = new ThinVolume();
        await using var store = Open(disk);
        await store.Find(Orders)!.AdvanceStartOffsetAsync(new Offset(3));
        var flushes = 0;
        disk.FlushError = () => ++flushes == 1 ? ThinVolume.NoSpace() : new IOException("Input/output error");

        store.CheckpointOnce();

        Assert.StartsWith("A producer snapshot could not be written (Input/output error)", store.Failure, StringComparison.Ordinal);
        Assert.Equal([0, 1, 2, 3], OffsetsOfFiles("*.log"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_new_snapshot_truncates_its_file_only_if_a_longer_one_was_left_there(bool wasLeft)
    {
        var truncates = false;
        await using var store = Open(new WatchedFiles { Before = (call, path) => truncates |= call == nameof(IFile.Truncate) && path == PathOfSnapshot });
        await FillWithoutCheckpointAsync(store);
        if (wasLeft)
        {
            File.WriteAllBytes(PathOfSnapshot, new byte[1000]);
        }

        store.CheckpointOnce();

        Assert.Equal(wasLeft, truncates);
        Assert.Equal([Producer], ReadSnapshotFile());
    }

    [Fact]
    public async Task A_snapshot_that_one_process_could_not_read_still_serves_the_next_if_the_log_is_empty()
    {
        await using (var store = Open())
        {
            var log = await FillAsync(store);
            log.HighWatermark = log.EndOffset;
            await log.AdvanceStartOffsetAsync(log.EndOffset);
            Assert.Equal(1, log.ApplyRetention());
        }

        await using (var store = Open(new RefusingDisk { Refuses = (path, _) => path == PathOfSnapshot }))
        {
            var log = store.Find(Orders)!;
            log.Listener = new PartitionWithoutProducers(log);
            store.CheckpointOnce();
        }

        await using var again = Open();
        Assert.Equal([Producer], again.Find(Orders)!.RecoverProducers().Snapshot);
    }

    [Fact]
    public async Task A_start_keeps_deleted_segments_if_their_snapshot_finds_no_room()
    {
        await using (var store = Open())
        {
            await (await FillFourSegmentsAsync(store)).AdvanceStartOffsetAsync(new Offset(3));
        }

        // The checkpoint of this start has the new start offset, but deletes nothing.
        await Open().DisposeAsync();
        await using var again = Open(new ThinVolume { FlushError = ThinVolume.NoSpace });

        Assert.Equal([0, 1, 2, 3], OffsetsOfFiles("*.log"));
        Assert.Equal([Producer], again.Find(Orders)!.RecoverProducers().Snapshot);
    }

    [Fact]
    public async Task A_snapshot_that_somebody_deletes_before_its_flush_is_not_intact()
    {
        await using var store = Open();
        var log = (PartitionLog)await FillWithoutCheckpointAsync(store);
        store.SettleOnce();

        File.Delete(PathOfSnapshot);
        store.CheckpointOnce();

        Assert.Equal((null, Offset.Zero), (store.Failure, log.Snapshots.Newest));
    }

    [Fact]
    public async Task A_recovery_of_producers_warns_of_a_damaged_snapshot()
    {
        var warnings = new LoggedLines();
        await using var store = Open(logger: warnings);
        var log = await DeleteRecordsBelowTornSnapshotAsync(store);

        log.RecoverProducers();

        Assert.Contains($"{PathOfSnapshot} is damaged", Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_snapshot_that_is_not_written_yet_does_not_bring_back_producers_that_were_forgotten_since()
    {
        await using var store = Open();
        var log = await FillAsync(store);
        log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
        log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
        log.TakeProducerSnapshot(log.EndOffset, []);

        var found = log.RecoverProducers();

        Assert.Equal((new Offset(5), 0), (found.Offset, found.Snapshot.Count));
    }

    // The settler took half a second to delete a thousand of them.
    [Fact]
    public async Task A_superseded_snapshot_is_deleted_beside_the_settler_once_the_checkpoint_is_on_disk()
    {
        await using var store = Open();
        var log = await FillAsync(store);
        log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
        log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        store.FlushOnce();
        var wasThere = false;
        _files.WhenOpened("log-checkpoint.tmp", () => wasThere = File.Exists(PathOfSnapshot));

        Assert.True(store.BeginCheckpointOnce());
        store.FlushCheckpointOnce();
        var isThere = File.Exists(PathOfSnapshot);
        store.EndCheckpointOnce();

        Assert.Equal((true, false), (wasThere, isThere));
        var found = log.RecoverProducers();
        Assert.Equal((new Offset(4), Producer), (found.Offset, Assert.Single(found.Snapshot)));
    }

    [Fact]
    public async Task A_superseded_snapshot_that_cannot_be_deleted_does_not_fail_the_store()
    {
        var files = new WatchedFiles { Before = (call, path) => _ = call == "Delete" && path == PathOfSnapshot ? throw new IOException("The file stays.") : 0 };
        var lines = new LoggedLines();
        await using var store = Open(files, logger: lines);
        var log = await FillAsync(store);
        log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
        log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        store.FlushOnce();

        store.CheckpointOnce();

        Assert.Equal((null, true, new Offset(4)), (store.Failure, File.Exists(PathOfSnapshot), log.RecoverProducers().Offset));
        Assert.Equal([$"Cannot delete old snapshots in {Path.GetDirectoryName(PathOfSnapshot)}: The file stays."], lines);
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(100, false)]
    public async Task On_a_nearly_full_disk_a_snapshot_waits_unless_it_frees_more_than_it_takes(int producers, bool freesMore)
    {
        var disk = new FillingDisk();
        await using var store = Open(disk, Reserve);
        var batch = TestBatches.Batch(1, valueBytes: 1000);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 3 * batch.Length });
        for (var i = 0; i < 5; i++)
        {
            log.Append(batch, new LeaderEpoch(1));
        }

        disk.Leave(Reserve / 4, _folder);
        log.TakeProducerSnapshot(log.EndOffset, Producers(producers));
        Assert.Equal((false, true), Checkpoint());

        var deleting = log.AdvanceStartOffsetAsync(new Offset(3));
        store.FlushOnce();
        await deleting;
        Assert.Equal((freesMore, !freesMore), Checkpoint());

        disk.Leave(Reserve, _folder);
        Assert.Equal((true, false), Checkpoint());

        (bool HasSnapshot, bool HasFirstSegment) Checkpoint()
        {
            store.FlushOnce();
            store.CheckpointOnce();
            var folder = Path.GetDirectoryName(PathOfSnapshot)!;
            return (File.Exists(Path.Combine(folder, $"{5:D20}.snapshot")), File.Exists(Path.Combine(folder, $"{0:D20}.log")));
        }
    }

    /// <summary>The failed snapshot still counted as written, and the disk had no room for two.</summary>
    [Fact]
    public async Task A_snapshot_that_found_no_room_does_not_keep_the_next_one_waiting()
    {
        const int producers = 1000;
        var disk = new FillingDisk { RefusesNextSnapshot = true };
        await using var store = Open(disk, Reserve);
        var batch = TestBatches.Batch(1, valueBytes: 100_000);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = batch.Length });
        log.Append(batch, new LeaderEpoch(1));
        log.Append(batch, new LeaderEpoch(1));
        store.FlushOnce();
        store.CheckpointOnce();
        disk.Leave(producers * ProducerSnapshotEntry.Size * 3 / 2, Path.Combine(_folder, "topics"));
        log.TakeProducerSnapshot(log.EndOffset, Producers(producers));

        var deleting = log.AdvanceStartOffsetAsync(new Offset(1));
        store.FlushOnce();
        await deleting;
        store.CheckpointOnce();
        store.CheckpointOnce();

        Assert.False(disk.RefusesNextSnapshot);
        Assert.Equal($"{1:D20}.log", Path.GetFileName(Assert.Single(Directory.GetFiles(Path.GetDirectoryName(PathOfSnapshot)!, "*.log"))));
    }

    /// <summary>The snapshots of all logs were written before the first segment was deleted. After a crash in between, the broker had no room to start.</summary>
    [Fact]
    public async Task Deleting_the_records_of_many_logs_takes_only_half_of_a_nearly_full_disk()
    {
        const int producers = 1000, free = 10 * producers * ProducerSnapshotEntry.Size;
        var disk = new FillingDisk();
        var store = Open(disk, Reserve);
        var batch = TestBatches.Batch(1, valueBytes: 100_000);
        var logs = new List<IPartitionLog>();
        for (var i = 0; i < 30; i++)
        {
            logs.Add(await store.CreateAsync(new TopicIdPartition(Orders.TopicId, i), "orders", LogConfig.Default with { SegmentBytes = batch.Length }));
            logs[i].Append(batch, new LeaderEpoch(1));
            logs[i].Append(batch, new LeaderEpoch(1));
        }

        store.FlushOnce();
        store.CheckpointOnce();
        var topics = Path.Combine(_folder, "topics");
        disk.Leave(free, topics);
        logs.ForEach(log => log.TakeProducerSnapshot(log.EndOffset, Producers(producers)));
        var deleting = Task.WhenAll(logs.Select(log => log.AdvanceStartOffsetAsync(new Offset(1)).AsTask()));
        store.FlushOnce();
        await deleting;
        for (var i = 0; i < 5; i++)
        {
            store.CheckpointOnce();
        }

        Assert.Empty(Directory.GetFiles(topics, $"{0:D20}.log", SearchOption.AllDirectories));
        Assert.InRange(disk.LeastBeforeDeletion, free * 0.45, free);
        await store.DisposeAsync();
        await using var again = Open();
        Assert.All(logs, log => Assert.Equal(Producers(producers), again.Find(log.Id)!.RecoverProducers().Snapshot));
    }

    [Theory]
    [InlineData(nameof(IFile.StartWriteBack))]
    [InlineData(nameof(IFile.ConfirmSync))]
    public async Task A_checkpoint_of_many_logs_deletes_no_segment_if_a_snapshot_did_not_reach_the_disk(string failingCall)
    {
        await using var store = Open(new LosingDisk(failingCall));
        var batch = TestBatches.Batch(1);
        var logs = await store.CreateAsync("orders", [.. Enumerable.Range(0, 20).Select(p => new TopicIdPartition(Orders.TopicId, p))], LogConfig.Default with { SegmentBytes = batch.Length });
        foreach (var log in logs)
        {
            log.Append(batch, new LeaderEpoch(1));
            log.Append(batch, new LeaderEpoch(1));
        }

        store.FlushOnce();
        store.SettleOnce();
        Assert.All(logs, log => log.TakeProducerSnapshot(log.EndOffset, [Producer]));
        var deleting = Task.WhenAll(logs.Select(log => log.AdvanceStartOffsetAsync(new Offset(1)).AsTask()));
        store.FlushOnce();
        await deleting;
        store.CheckpointOnce();

        Assert.Contains("failed (The snapshot is lost.)", store.Failure, StringComparison.Ordinal);
        Assert.Equal(logs.Count, Directory.GetFiles(_folder, $"{0:D20}.log", SearchOption.AllDirectories).Length);
    }

    private IReadOnlyList<ProducerSnapshotEntry> ReadSnapshotFile()
    {
        var bytes = File.ReadAllBytes(PathOfSnapshot);
        Assert.True(ProducerSnapshotFile.IsWhole(bytes));
        return ProducerSnapshotFile.Decode(bytes);
    }

    private static ProducerSnapshotEntry[] Producers(int count) => [.. Enumerable.Range(0, count).Select(id => Producer with { ProducerId = id })];

    private string PathOfSnapshot => Path.Combine(_folder, "topics", "orders-0", "00000000000000000003.snapshot");

    /// <summary>Three records in a segment, and a snapshot behind them.</summary>
    private static async Task<IPartitionLog> FillAsync(LogStore store)
    {
        var log = await FillWithoutCheckpointAsync(store);
        store.CheckpointOnce();
        return log;
    }

    private static async Task<IPartitionLog> FillWithoutCheckpointAsync(LogStore store)
    {
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < 3; i++)
        {
            log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
        }

        log.TakeProducerSnapshot(log.EndOffset, [Producer]);
        store.FlushOnce();
        return log;
    }

    private LogStore Open(IFiles? files = null, long minFreeBytes = 0, ILogger? logger = null, int eraseSeconds = 10) => LogStore.Open(
        files ?? _files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = minFreeBytes, EraseAtStop = TimeSpan.FromSeconds(eraseSeconds) }, _ => LogConfig.Default,
        TimeProvider.System, logger ?? NullLogger.Instance);

    private sealed class RefusingDisk : ForwardedFiles
    {
        public Func<string, FileOpenMode, bool>? Refuses { get; set; }

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
            Refuses?.Invoke(path, mode) == true ? throw new IOException("Permission denied") : base.Open(path, mode, hint);
    }

    private sealed class LosingDisk(string failingCall) : ForwardedFiles
    {
        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
            path.EndsWith(".snapshot", StringComparison.Ordinal) ? new LostFile(base.Open(path, mode, hint), failingCall) : base.Open(path, mode, hint);

        private sealed class LostFile(IFile file, string failingCall) : ForwardedFile(file)
        {
            public override void StartWriteBack(long position, long length) => FailIn(nameof(StartWriteBack));

            public override void ConfirmSync(string synced) => FailIn(nameof(ConfirmSync));

            private void FailIn(string call)
            {
                if (call == failingCall)
                {
                    throw new IOException("The snapshot is lost.");
                }
            }
        }
    }

    // The log starts at 3. The next checkpoint deletes the segments below, unless the damage is noticed.
    private async Task<IPartitionLog> DeleteRecordsBelowTornSnapshotAsync(LogStore store)
    {
        var log = await FillFourSegmentsAsync(store);
        TearSnapshot();
        await log.AdvanceStartOffsetAsync(new Offset(3));
        return log;
    }

    // The next start reads only that snapshot, and not the one at 3.
    private async Task StopWithSnapshotAtFourAsync()
    {
        await using var store = Open();
        (await FillFourSegmentsAsync(store)).TakeProducerSnapshot(new Offset(4), [Producer]);
        await store.CloseCleanlyAsync(TestContext.Current.CancellationToken);
    }

    private static void RefuseHandlesOfSnapshots(string call, string path)
    {
        if (call == nameof(IFiles.Open) && path.EndsWith(".snapshot", StringComparison.Ordinal))
        {
            throw new TooManyOpenFilesException("No handle is left.");
        }
    }

    private void TearSnapshot() => File.WriteAllBytes(PathOfSnapshot, []);

    // Each segment has one batch, and a snapshot at its base.
    private static async Task<IPartitionLog> FillFourSegmentsAsync(LogStore store)
    {
        var batch = TestBatches.Batch(1);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = batch.Length });
        for (var i = 0; i < 4; i++)
        {
            log.TakeProducerSnapshot(log.EndOffset, [Producer]);
            log.Append(batch, new LeaderEpoch(1));
            store.FlushOnce();
            store.CheckpointOnce();
        }

        log.HighWatermark = log.EndOffset;
        return log;
    }

    private IEnumerable<int> OffsetsOfFiles(string pattern) =>
        Directory.GetFiles(Path.GetDirectoryName(PathOfSnapshot)!, pattern).Select(file => int.Parse(Path.GetFileNameWithoutExtension(file), null)).Order();
}
