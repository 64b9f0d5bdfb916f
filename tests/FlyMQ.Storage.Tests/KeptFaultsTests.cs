using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Backup;
using FlyMQ.Storage.Kept;
using FlyMQ.Storage.Recovery;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>Kept batches on a disk that fails or is full, and in a folder that somebody changes by hand.</summary>
[Trait("needs", "linux")]
public sealed class KeptFaultsTests : KeptStoreTests
{
    private string OrdersPlaces => Path.ChangeExtension(OrdersLog, ".places");

    private string StrayFolder => Directory.GetDirectories(Path.Combine(Folder, "topics"), "*-stray").Single();

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_start_without_the_files_of_a_last_segment_frees_none_of_its_batches(bool hasOlderSegments)
    {
        SegmentBytes = hasOlderSegments ? 1 << 20 : SegmentBytes;
        await WriteBothAndStopAsync();

        var bringBack = TakeSegmentsFrom(Path.GetDirectoryName(OrdersLog)!);
        for (var start = 0; start < 2; start++)
        {
            await using var store = Open(Options);
            Assert.Contains("is missing", store.Find(Orders)!.FenceReason);
            store.CollectOnce();
            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        bringBack();
        await AssertWholeAfterStartAsync(Options);
    }

    [Fact]
    public async Task The_batches_of_a_stray_wait_for_its_lost_files()
    {
        await using var store = Open(Options);
        await WriteBothAsync(store);
        await store.SetAsideAsync([Orders]);

        var bringBack = TakeSegmentsFrom(StrayFolder);
        store.CollectOnce();
        bringBack();

        AssertWhole(await store.CreateAsync(Orders, "orders", Config));
    }

    [Fact]
    public async Task A_stray_that_is_deleted_by_hand_gives_its_room_back()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using var store = Open(Options, time: time);
        await WriteBothAsync(store);
        await store.SetAsideAsync([Clicks]);
        TakeCollectorsTurn(store);
        var bytes = BytesOfClicks;

        Directory.Delete(StrayFolder, recursive: true);
        time.Advance(TimeSpan.FromMinutes(1));
        TakeCollectorsTurn(store);

        Assert.InRange(BytesOfClicks, 1, bytes / 4);
        AssertWhole(store.Find(Orders)!);
    }

    [Fact]
    public async Task A_lost_segment_that_is_given_up_gives_its_room_back()
    {
        SegmentBytes = 2 << 20;
        await WriteBothAndStopAsync();
        File.Delete(OrdersPlaces);
        await using var store = Open(Options);
        await store.DeleteAsync(Clicks);
        TakeCollectorsTurn(store);
        var (files, log) = (KeptFiles, store.Find(Orders)!);

        await log.GiveUpLostAsync(log.LostBelow!.Value);
        TakeCollectorsTurn(store);

        Assert.Equal(files[^2..], KeptFiles);
    }

    [Theory, InlineData("places"), InlineData("places of a stray"), InlineData("kept file")]
    public async Task One_file_that_the_disk_refuses_does_not_keep_the_room_of_later_ones(string kind)
    {
        var disk = new Disk();
        await using var store = Open(Options, disk);
        await WriteBothAsync(store);
        var older = KeptFiles;
        for (var round = 0; round < 50; round++)
        {
            Write(store, store.Find(Clicks)!);
        }

        store.CheckpointOnce();
        await store.SetAsideAsync(kind == "places of a stray" ? [Orders] : []);
        await store.DeleteAsync(Clicks);
        var (newest, refused) = (KeptFiles[^1], kind == "kept file" ? older[0] : ".places");
        disk.BeforeOpen = path => Refuse(path.EndsWith(refused, StringComparison.Ordinal), new IOException("EIO"));
        store.CollectOnce();
        disk.BeforeOpen = null;

        Assert.Equal([.. older, newest], KeptFiles);
        Assert.Contains(Warnings, line => line.EndsWith("cannot be freed now: EIO", StringComparison.Ordinal));
        AssertWhole(await store.CreateAsync(Orders, "orders", Config));
    }

    [Fact]
    public async Task A_start_after_a_crash_does_not_take_a_damaged_last_place_for_a_torn_one()
    {
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
        }

        var position = (int)new FileInfo(OrdersPlaces).Length - 1;
        FlipBit(OrdersPlaces, position);
        await using (var store = Open(Options))
        {
            Write(store, store.Find(Orders)!);
            store.CheckpointOnce();
            store.CollectOnce();
            Assert.Contains("is damaged", store.Find(Orders)!.FenceReason);
        }

        FlipBit(OrdersPlaces, position);
        await using var mended = Open(Options);
        AssertWhole(mended.Find(Orders)!);
    }

    [Fact]
    public async Task A_missing_kept_file_inside_a_read_breaks_one_answer_and_then_stops_its_log()
    {
        await WriteBothAndStopAsync();
        File.Delete(KeptFiles[2]);
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using var store = Open(Options, time: time);
        var log = store.Find(Orders)!;
        using (var records = Read().Records!)
        {
            Assert.ThrowsAny<IOException>(() => records.CopyTo(new ArrayBufferWriter<byte>()));
        }

        time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(LogFault.Fenced, Read().Fault);
        Assert.Contains(".kept, which is missing", log.FenceReason);

        LogRead Read() => log.Read(Offset.Zero, log.EndOffset, 8 << 20, atLeastOneBatch: true);
    }

    [Fact]
    public async Task A_slow_reader_of_an_expired_segment_gets_no_zeros_when_its_topic_is_deleted()
    {
        SegmentBytes = 1 << 20;
        await using var store = Open(Options);
        await WriteBothAsync(store);
        var log = store.Find(Clicks)!;
        using var records = log.Read(Offset.Zero, log.EndOffset, 1 << 20, atLeastOneBatch: true).Records!;
        (log.Listener, log.HighWatermark) = (new PartitionWithoutProducers(log), log.EndOffset);
        log.Config = log.Config with { RetentionBytes = 1 };
        Assert.NotEqual(0, log.ApplyRetention());
        Assert.Equal(1, log.SegmentCount);

        await store.DeleteAsync(Clicks);
        store.CollectOnce();

        Assert.Throws<RecordsGoneException>(() => records.CopyTo(new ArrayBufferWriter<byte>()));
    }

    [Fact]
    public async Task A_start_on_a_full_disk_frees_the_batches_of_deleted_topics_for_its_replay()
    {
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            await store.DeleteAsync(Clicks);
            for (var round = 0; round < 600; round++)
            {
                Append(store.Find(Orders)!, 30_000);
            }

            store.FlushOnce();
        }

        var (disk, first) = (new Disk(), KeptFiles[0]);
        var bytes = File.ReadAllBytes(first);
        disk.BeforeWrite = _ =>
            Refuse(File.ReadAllBytes(first).AsSpan().SequenceEqual(bytes), new StorageFullException("ENOSPC"));
        await using var started = Open(Options with { TailMemoryBytes = 8 << 20 }, disk);

        AssertWhole(started.Find(Orders)!);
    }

    [Fact]
    public async Task A_backup_succeeds_although_a_checkpoint_comes_sooner_than_all_kept_files_can_be_opened()
    {
        var target = Directory.CreateDirectory(Path.Combine(Root, "backup")).FullName;
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            var (disk, old) = (new Disk(), KeptFiles[2]);
            disk.BeforeOpen = path =>
            {
                if (path == old)
                {
                    Write(store, store.Find(Orders)!, 100);
                    store.CheckpointOnce();
                }
            };

            FolderSnapshot.Copy(disk, Folder, target, keptFreeBytes: 0);
        }

        await AssertWholeAfterStartAsync(Options with { DataDir = target });
    }

    [Fact]
    public async Task The_segments_of_a_backup_replace_those_whose_kept_file_is_lost()
    {
        SegmentBytes = 1 << 20;
        await WriteBothAndStopAsync();
        var target = Directory.CreateDirectory(Path.Combine(Root, "backup")).FullName;
        FolderSnapshot.Copy(new Disk(), Folder, target, keptFreeBytes: 0);
        File.Delete(KeptFiles[1]);

        foreach (var places in Directory.GetFiles(Folder, "*.places", SearchOption.AllDirectories))
        {
            var log = Path.ChangeExtension(places, ".log");
            File.Copy(Path.Combine(target, Path.GetRelativePath(Folder, log)), log, overwrite: true);
            File.Delete(places);
        }

        await AssertWholeAfterStartAsync(Options);
    }

    [Theory, InlineData(1), InlineData(int.MaxValue)]
    public async Task A_backup_that_would_lack_kept_batches_fails_and_names_their_partition(int lostFiles)
    {
        await WriteBothAndStopAsync();
        await using (var store = Open(Options with { Keeping = new KeepingRules { MinBytesPerSecond = int.MaxValue } }))
        {
            Write(store, store.Find(Orders)!, 100);
            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        var lost = KeptFiles.Skip(1).Take(lostFiles).ToList();
        lost.ForEach(File.Delete);
        var target = Directory.CreateDirectory(Path.Combine(Root, "backup")).FullName;

        var error = Assert.Throws<IOException>(() => FolderSnapshot.Copy(new Disk(), Folder, target, keptFreeBytes: 0));

        Assert.StartsWith($"topics/clicks-0 has lost records: {lost[0]} is missing", error.Message);
    }

    [Fact]
    public async Task Kept_files_of_another_user_are_reported_and_freed_once_they_are_the_brokers()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "Only root can act as another user.");
        await using var store = Open(Options);
        await WriteBothAsync(store);
        await store.DeleteAsync(Clicks);
        var bytes = BytesOfClicks;
        using (var file = OsFiles.Instance.Open(KeptFiles[0], FileOpenMode.Existing))
        {
            var error = Assert.Throws<IOException>(() => Nobody.Does(() => file.TryFreeRanges([(0, 4096)])));
            Assert.StartsWith($"{KeptFiles[0]} belongs to another user", error.Message);
        }

        Assert.Equal(bytes, BytesOfClicks);
        store.CollectOnce();
        Assert.InRange(BytesOfClicks, 0, bytes / 4);
        AssertWhole(store.Find(Orders)!);
    }

    private static void Refuse(bool refuses, IOException error)
    {
        if (refuses)
        {
            throw error;
        }
    }

    private static void FlipBit(string path, int position)
    {
        var bytes = File.ReadAllBytes(path);
        bytes[position] ^= 1;
        File.WriteAllBytes(path, bytes);
    }

    private void TakeCollectorsTurn(LogStore store) =>
        store.Collector.TakeTurn(StoreCheckpoint.Read(OsFiles.Instance, Folder).Generation);

    /// <returns>Brings the files back.</returns>
    private Action TakeSegmentsFrom(string folder)
    {
        var paths = Directory.GetFiles(folder, "0*");
        Array.ForEach(paths, path => File.Move(path, Away(path)));
        return () => Array.ForEach(paths, path => File.Move(Away(path), path));

        string Away(string path) => Path.Combine(Root, Path.GetFileName(path));
    }

    private async Task WriteBothAndStopAsync()
    {
        await using var store = Open(Options);
        await WriteBothAsync(store);
        await store.CloseCleanlyAsync(CancellationToken.None);
    }
}
