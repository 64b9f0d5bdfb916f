using System.Buffers;
using FlyMQ.Records;
using FlyMQ.Storage.Backup;
using FlyMQ.Storage.Kept;

namespace FlyMQ.Storage.Tests;

/// <summary>Large batches that stay in the journal's files, on the machine's own file system.</summary>
[Trait("needs", "linux")]
public sealed class KeptBatchesTests : KeptStoreTests
{
    [Theory]
    [InlineData(32, 64, 1, true)]
    [InlineData(31, 64, 1, false)]
    [InlineData(64, 64, 5, false)]
    public void A_file_is_kept_after_one_that_large_batches_have_filled_quickly(
        long largeMiB,
        long allMiB,
        int seconds,
        bool isKept
    ) =>
        Assert.Equal(
            isKept,
            new KeepingRules().KeepsNextFile(largeMiB << 20, allMiB << 20, TimeSpan.FromSeconds(seconds))
        );

    [Theory, InlineData(true), InlineData(false)]
    public async Task Large_batches_are_written_once_and_small_ones_between_them_are_copied(bool stopsCleanly)
    {
        await using (var store = Open(Options))
        {
            var log = await BeginAsync(store, Orders);
            for (var round = 0; round < 40; round++)
            {
                Write(store, log, round % 4 == 0 ? 100 : BatchBytes);
                if (round == 20)
                {
                    store.CheckpointOnce();
                }
            }

            AssertWhole(log);
            Assert.InRange(store.Metrics.KeptBytes, 30 * BatchBytes, 31 * BatchBytes);
            Assert.InRange(File.ReadAllBytes(OrdersLog).AsSpan().Count(FillOf(Orders)), 10 * 100, 2000);
            if (stopsCleanly)
            {
                await store.CloseCleanlyAsync(CancellationToken.None);
            }
        }

        await AssertWholeAfterStartAsync(Options with { WriteOnce = false });
        // The replay has not copied them either.
        Assert.InRange(File.ReadAllBytes(OrdersLog).AsSpan().Count(FillOf(Orders)), 10 * 100, 2000);
    }

    [Theory]
    [InlineData("switched off")]
    [InlineData("earlier format")]
    [InlineData("no flushes")]
    [InlineData("nearly full")]
    [InlineData("compacted")]
    public async Task Segments_have_all_their_bytes_where_batches_may_not_be_kept(string reason)
    {
        await using var store = Open(
            Options with
            {
                WriteOnce = reason != "switched off",
                HasKeptFormat = () => reason != "earlier format",
                Sync = reason == "no flushes" ? SyncMode.Interval : SyncMode.Commit,
                MinFreeBytes = reason == "nearly full" ? 1 << 20 : 0,
            },
            new Disk { FreeBytesLeft = 1 << 30 }
        );
        var log = await BeginAsync(store, Orders);
        log.Config = reason == "compacted" ? log.Config with { Compaction = new() } : log.Config;
        Write(store, log);

        Assert.Equal(log.ReadAll(Offset.Zero).SelectMany(batch => batch.Bytes), File.ReadAllBytes(OrdersLog));
    }

    [Fact]
    public async Task A_deleted_topic_gives_its_pages_back_without_a_write_and_the_last_one_its_files()
    {
        var disk = new Disk();
        await using var store = Open(Options, disk);
        await WriteBothAsync(store);
        var (files, bytes) = (KeptFiles, BytesOfClicks);

        await store.DeleteAsync(Clicks);
        disk.RefusesWrites = true;
        store.CollectOnce();
        disk.RefusesWrites = false;

        Assert.Equal(files, KeptFiles);
        // Pages that it shares with orders stay, and so does the file that the journal still uses.
        Assert.InRange(BytesOfClicks, 1, bytes / 4);
        AssertWhole(store.Find(Orders)!);

        await store.DeleteAsync(Orders);
        store.CollectOnce();
        Assert.Equal([files[^1]], KeptFiles);
    }

    [Fact]
    public async Task A_log_that_is_set_aside_keeps_its_batches()
    {
        await using var store = Open(Options);
        await WriteBothAsync(store);

        await store.SetAsideAsync([Clicks]);
        await store.DeleteAsync(Orders);
        store.CollectOnce();

        AssertWhole(await store.CreateAsync(Clicks, "clicks", LogConfig.Default));
    }

    [Fact]
    public async Task A_pass_frees_nothing_if_a_folder_is_renamed_meanwhile()
    {
        var disk = new Disk();
        await using var store = Open(Options, disk);
        await WriteBothAsync(store);
        disk.BeforeOpen = path =>
        {
            if (path.EndsWith(".places", StringComparison.Ordinal))
            {
                disk.BeforeOpen = null;
                Assert.True(store.SetAsideAsync([Orders]).AsTask().IsCompletedSuccessfully);
            }
        };

        store.CollectOnce();

        Assert.Equal(1, store.StrayLogs);
        AssertWhole(await store.CreateAsync(Orders, "orders", LogConfig.Default));
    }

    [Fact]
    public async Task A_pass_frees_nothing_while_the_folder_of_a_log_is_away()
    {
        await using var store = Open(Options);
        await WriteBothAsync(store);
        var (folder, away) = (Path.GetDirectoryName(OrdersLog)!, Path.Combine(Root, "away"));

        Directory.Move(folder, away);
        store.CollectOnce();
        Directory.Move(away, folder);

        AssertWhole(store.Find(Orders)!);
    }

    [Fact]
    public async Task A_slow_reader_of_a_deleted_topic_gets_an_error_and_no_zeros()
    {
        await using var store = Open(Options);
        await WriteBothAsync(store);
        var log = store.Find(Clicks)!;
        using var records = log.Read(Offset.Zero, log.EndOffset, 1 << 20, atLeastOneBatch: true).Records!;

        await store.DeleteAsync(Clicks);
        store.CollectOnce();

        Assert.Throws<RecordsGoneException>(() => records.CopyTo(new ArrayBufferWriter<byte>()));
    }

    [Fact]
    public async Task A_damaged_place_stops_its_log_alone_and_its_batch_is_not_freed()
    {
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        var path = Path.ChangeExtension(OrdersLog, ".places");
        var intact = File.ReadAllBytes(path);
        byte[] damaged = [.. intact];
        damaged[(20 * PlaceEntry.Size) + 17] ^= 1;
        File.WriteAllBytes(path, damaged);
        await using (var store = Open(Options))
        {
            store.CollectOnce();
            var log = store.Find(Orders)!;
            Assert.Equal(LogFault.Fenced, log.Read(new Offset(21), log.EndOffset, 1, atLeastOneBatch: true).Fault);
            Assert.Contains($"{path} is damaged at byte 480", log.FenceReason, StringComparison.Ordinal);
            AssertWhole(store.Find(Clicks)!);
        }

        File.WriteAllBytes(path, intact);
        await AssertWholeAfterStartAsync(Options);
    }

    [Fact]
    public async Task A_missing_kept_file_stops_its_logs_until_it_is_back()
    {
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        var (path, away) = (KeptFiles[0], Path.Combine(Root, "away"));
        File.Move(path, away);
        await using (var store = Open(Options))
        {
            var log = store.Find(Orders)!;
            Assert.Equal(LogFault.Fenced, log.Read(new Offset(2), log.EndOffset, 1, atLeastOneBatch: true).Fault);
            Assert.Contains($"{OrdersLog} has batches in {path}", log.FenceReason, StringComparison.Ordinal);
        }

        File.Move(away, path);
        await AssertWholeAfterStartAsync(Options);
    }

    [Theory]
    [InlineData(false, 0, true)]
    [InlineData(false, 10, false)]
    [InlineData(true, 0, false)]
    [InlineData(true, 10, true)]
    public async Task Lost_places_stop_their_log_at_the_start_and_their_batches_wait_for_them(
        bool isOfOlderSegment,
        int entriesLeft,
        bool stopsCleanly
    )
    {
        SegmentBytes = isOfOlderSegment ? 1 << 20 : SegmentBytes;
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            if (stopsCleanly)
            {
                await store.CloseCleanlyAsync(CancellationToken.None);
            }
        }

        var path = Path.ChangeExtension(OrdersLog, ".places");
        var intact = LosePlaces(path, entriesLeft);
        // The second start has only the first one's checkpoint.
        for (var start = 0; start < 2; start++)
        {
            await using var store = Open(Options);
            Assert.Contains($"{path} is {(entriesLeft == 0 ? "missing" : "damaged")}", store.Find(Orders)!.FenceReason);
            AssertWhole(store.Find(Clicks)!);
            store.CollectOnce();
            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        File.WriteAllBytes(path, intact);
        await AssertWholeAfterStartAsync(Options);
    }

    [Theory, InlineData(0), InlineData(10)]
    public async Task Places_that_are_lost_under_a_running_store_protect_only_the_files_of_their_time(int entriesLeft)
    {
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            var older = KeptFiles;
            for (var round = 0; round < 50; round++)
            {
                Write(store, store.Find(Clicks)!);
            }

            store.CheckpointOnce();
            var newest = KeptFiles[^1];
            var path = Path.ChangeExtension(OrdersLog, ".places");
            var intact = LosePlaces(path, entriesLeft);
            await store.DeleteAsync(Clicks);
            store.CollectOnce();

            Assert.Equal([.. older, newest], KeptFiles);
            File.WriteAllBytes(path, intact);
        }

        Appended.TryRemove(Clicks, out _);
        await AssertWholeAfterStartAsync(Options);
    }

    [Fact]
    public async Task A_file_that_was_copied_half_full_has_another_length_after_a_stop()
    {
        await using var store = Open(Options);
        await WriteBothAsync(store);
        var copied = new FileInfo(KeptFiles[^1]).Length;

        Write(store, store.Find(Orders)!);
        await store.CloseCleanlyAsync(CancellationToken.None);

        Assert.All(KeptFiles, path => Assert.NotEqual(copied, new FileInfo(path).Length));
    }

    [Fact]
    public async Task A_folder_without_its_kept_files_says_so_at_the_start()
    {
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        var (kept, away) = (Path.GetDirectoryName(KeptFiles[0])!, Path.Combine(Root, "away"));
        Directory.Move(kept, away);
        await using (var store = Open(Options with { WriteOnce = false }))
        {
            Assert.Contains($"{OrdersLog} has batches in {kept}", store.Find(Orders)!.FenceReason);
            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        Directory.Move(away, kept);
        await AssertWholeAfterStartAsync(Options);
    }

    [Fact]
    public async Task A_restored_backup_gets_places_of_its_own_and_survives_a_crash_before_its_first_checkpoint()
    {
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        var restored = Options with { DataDir = Directory.CreateDirectory(Path.Combine(Root, "backup")).FullName };
        FolderSnapshot.Copy(new Disk(), Folder, restored.DataDir, keptFreeBytes: 0);
        await using (var store = Open(restored))
        {
            for (var round = 0; round < 50; round++)
            {
                Write(store, store.Find(Orders)!);
            }

            Assert.InRange(store.Metrics.KeptBytes, 43 * BatchBytes, 51 * BatchBytes);
        }

        await AssertWholeAfterStartAsync(restored);
    }

    [Fact]
    public async Task A_backup_has_whole_segments_although_their_records_are_deleted_meanwhile()
    {
        var target = Directory.CreateDirectory(Path.Combine(Root, "backup")).FullName;
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            Write(store, store.Find(Orders)!);
            var bytes = BytesOfClicks;
            var disk = new Disk();
            disk.BeforeOpen = path =>
            {
                if (path.StartsWith(Path.Combine(target, "topics"), StringComparison.Ordinal))
                {
                    disk.BeforeOpen = null;
                    Assert.True(store.DeleteAsync(Clicks).AsTask().IsCompletedSuccessfully);
                    store.CollectOnce();
                }
            };

            FolderSnapshot.Copy(disk, Folder, target, keptFreeBytes: 0);

            Assert.Equal(bytes, BytesOfClicks);
            store.CollectOnce();
            Assert.InRange(BytesOfClicks, 1, bytes / 4);
        }

        Assert.Empty(Directory.GetFiles(target, "*.places", SearchOption.AllDirectories));
        await AssertWholeAfterStartAsync(Options with { DataDir = target });
    }

    [Fact]
    public async Task The_stores_threads_free_what_retention_deletes_while_others_write_and_read()
    {
        var options = Options with
        {
            Threads = true,
            JournalBytes = 4 << 20,
            SettleInterval = TimeSpan.FromMilliseconds(5),
            RetentionCheckIntervalMs = 5,
        };
        await using (var store = Open(options))
        {
            var (orders, clicks) = (await BeginAsync(store, Orders), await BeginAsync(store, Clicks));
            for (var round = 0; round < 42; round++)
            {
                Append(orders, BatchBytes);
                Append(clicks, BatchBytes);
                await store.Journal.WhenFlushedAsync(store.Journal.AppendedSequence, waitsForRoom: true);
            }

            await store.OnSettlerAsync(store.CheckpointOnce);
            var bytes = BytesOfClicks;
            clicks.Listener = new PartitionWithoutProducers(clicks);
            clicks.HighWatermark = clicks.EndOffset;
            clicks.Config = clicks.Config with { RetentionMs = 1 };

            using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
            while (BytesOfClicks > bytes / 2)
            {
                AssertWhole(orders);
                await Task.Delay(20, patience.Token);
            }
        }

        Appended.TryRemove(Clicks, out _);
        await AssertWholeAfterStartAsync(options);
    }
}
