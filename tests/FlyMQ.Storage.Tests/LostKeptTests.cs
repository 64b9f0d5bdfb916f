using System.Diagnostics;
using System.Globalization;
using FlyMQ.Records;
using FlyMQ.Storage.Backup;
using FlyMQ.Storage.Kept;

namespace FlyMQ.Storage.Tests;

/// <summary>A kept file or a file of places is lost. That costs its records, and nothing else.</summary>
[Trait("needs", "linux")]
public sealed class LostKeptTests : KeptStoreTests
{
    private string OrdersPlaces => Path.ChangeExtension(OrdersLog, ".places");

    private string Target => Directory.CreateDirectory(Path.Combine(Root, "backup")).FullName;

    private static IEnumerable<(int, string, bool)> AllLosses =>
        from lostFile in (int[])[0, 2, 5]
        from after in (string[])["stop", "crash", "run"]
        from isShortened in (bool[])[false, true]
        select (lostFile, after, isShortened);

    public static TheoryData<int, string, bool> Losses =>
        new(
            TestSize.Rows(3, [.. new[] { (0, "stop", false), (2, "crash", true), (5, "run", false) }.Union(AllLosses)])
        );

    [Theory, MemberData(nameof(Losses)), Trait("scaled", "faults")]
    public async Task A_log_goes_on_once_the_records_up_to_its_last_lost_batch_are_given_up(
        int lostFile,
        string after,
        bool isShortened
    )
    {
        var store = Open(Options);
        await WriteBothAsync(store);
        // The replay needs none of the kept files then.
        store.Journal.MayKeep = false;
        store.Journal.BeginNextFile();
        Write(store, store.Find(Orders)!, 100);
        store.CheckpointOnce();
        Write(store, store.Find(Orders)!, 100);
        await (after == "stop" ? store.CloseCleanlyAsync(CancellationToken.None) : ValueTask.CompletedTask);
        await (after == "run" ? ValueTask.CompletedTask : store.DisposeAsync());
        var path = KeptFiles[lostFile];
        // Offset 0 is a small batch, and each later one has an entry.
        var next = 2 + Entries().FindLastIndex(entry => store.Kept.PathOf(entry.Place.Generation) == path);
        File.Delete(path);
        if (isShortened)
        {
            File.WriteAllBytes(path, new byte[100]);
        }

        store = after == "run" ? store : Open(Options);
        await using (store)
        {
            var log = store.Find(Orders)!;
            store.CollectOnce();
            if (isShortened)
            {
                Assert.Equal(LogFault.Fenced, log.Read(new Offset(next - 1), log.EndOffset, 1, true).Fault);
            }

            store.CheckpointOnce();
            Assert.EndsWith($"delete the records before offset {next}.", log.FenceReason);
            await log.GiveUpLostAsync(log.LostBelow!.Value);

            Write(store, log, 100);
            store.CheckpointOnce();
            AssertGoesOn(log);
        }

        await using var started = Open(Options);
        started.CollectOnce();
        AssertGoesOn(started.Find(Orders)!);

        void AssertGoesOn(IPartitionLog log)
        {
            Assert.Equal((null, next), (log.FenceReason, log.StartOffset.Value));
            Assert.Equal(Appended[Orders][next..], HashesOf(log));
            Assert.All(log.RecoverProducers().Batches, batch => Assert.True(batch.BaseOffset.Value >= next));
        }
    }

    [Fact]
    public async Task Places_that_are_lost_before_an_append_stop_only_their_log()
    {
        await using var store = Open(Options);
        await WriteBothAsync(store);
        store.CloseIdleFilesOnce();
        store.CloseIdleFilesOnce();
        File.Delete(OrdersPlaces);

        store.CollectOnce();
        Assert.Equal(1, store.DamagedLogs);
        Write(store, store.Find(Orders)!);
        store.CheckpointOnce();
        Write(store, store.Find(Clicks)!);

        Assert.Equal((null, 1), (store.Failure, store.FencedLogs));
        AssertWhole(store.Find(Clicks)!);
    }

    [Fact]
    public async Task A_segment_that_is_lost_before_a_checkpoint_builds_its_indexes_stops_only_its_log()
    {
        await using (var first = Open(Options))
        {
            await WriteBothAsync(first);
            await first.CloseCleanlyAsync(CancellationToken.None);
        }

        await using var store = Open(Options);
        store.CloseIdleFilesOnce();
        store.CloseIdleFilesOnce();
        File.Delete(OrdersLog);
        store.Find(Orders)!.EndSegment();

        Write(store, store.Find(Orders)!, 100);
        store.CheckpointOnce();
        Assert.Equal((null, 1), (store.Failure, store.FencedLogs));
        Write(store, store.Find(Clicks)!);

        AssertWhole(store.Find(Clicks)!);
    }

    [Fact]
    public async Task A_folder_that_is_away_is_reported_and_does_not_keep_the_room_of_later_files()
    {
        await using var store = Open(Options);
        await WriteBothAsync(store);
        var older = KeptFiles;
        for (var round = 0; round < 50; round++)
        {
            Write(store, store.Find(Clicks)!);
        }

        store.CheckpointOnce();
        var (newest, other) = (KeptFiles[^1], new TopicIdPartition(Guid.NewGuid(), 0));
        await store.CreateAsync(other, "other", Config);
        await store.DeleteAsync(Clicks);
        var (folder, away) = (Path.GetDirectoryName(OrdersLog)!, Path.Combine(Root, "away"));
        Directory.Move(folder, away);
        store.CollectOnce();
        Directory.Move(away, folder);

        Assert.Equal([.. older, newest], KeptFiles);
        Assert.Equal(1, store.DamagedLogs);
        AssertWhole(store.Find(Orders)!);
    }

    [Theory, InlineData("gone"), InlineData("short"), InlineData("last"), InlineData("middle"), InlineData("zeros")]
    public async Task A_backup_that_would_copy_holes_fails_and_names_their_partition(string damage)
    {
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        var first = Entries()[0];
        if (damage is "gone" or "short")
        {
            LosePlaces(OrdersPlaces, damage == "gone" ? 0 : 10);
        }
        else
        {
            using var file = File.OpenWrite(damage == "zeros" ? KeptFiles[0] : OrdersPlaces);
            file.Position = damage switch
            {
                "last" => file.Length - 8,
                "middle" => 20 * PlaceEntry.Size,
                _ => first.Place.Position + 1000,
            };
            file.Write(new byte[8]);
        }

        var error = Assert.Throws<IOException>(() => FolderSnapshot.Copy(new Disk(), Folder, Target, keptFreeBytes: 0));

        Assert.StartsWith("topics/orders-0 has lost records", error.Message);
    }

    [Fact]
    public async Task A_backup_has_one_kept_file_open_at_a_time_and_loses_none_to_the_collector()
    {
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            store.CollectOnce();
            var (disk, mostOpen) = (new Disk(), 0);
            disk.BeforeOpen = path =>
            {
                // The store itself has the newest one open.
                mostOpen = Math.Max(mostOpen, disk.OpenFiles.Values.Intersect(KeptFiles[..^1]).Count());
                if (path.StartsWith(Path.Combine(Target, "topics"), StringComparison.Ordinal))
                {
                    Assert.True(store.DeleteAsync([Orders, Clicks]).AsTask().IsCompletedSuccessfully);
                    store.CollectOnce();
                }
            };

            FolderSnapshot.Copy(disk, Folder, Target, keptFreeBytes: 0);

            Assert.InRange(mostOpen, 0, 1);
            store.CollectOnce();
            Assert.Single(KeptFiles);
        }

        await AssertWholeAfterStartAsync(Options with { DataDir = Target });
    }

    /// <summary>Only XFS allocates ahead, so the room can be wrong only with TMPDIR there.</summary>
    [Fact]
    public async Task The_holes_of_a_segment_take_no_room()
    {
        const int Pairs = 200;
        var disk = new Disk();
        await using var store = Open(Options, disk);
        var log = await BeginAsync(store, Orders);
        for (var pair = 0; pair < Pairs; pair++)
        {
            Append(log, 40_000);
            Append(log, 100);
        }

        await store.CloseCleanlyAsync(CancellationToken.None);

        var blocks = Process.RunAndCaptureText("stat", ["-c", "%b", OrdersLog]).StandardOutput;
        Assert.InRange(512 * long.Parse(blocks, CultureInfo.InvariantCulture), 1, Pairs * 2 * 4096);
        Assert.Equal(store.Metrics.KeptBytes, disk.Holes.Sum());
    }

    private List<PlaceEntry> Entries() =>
        [.. File.ReadAllBytes(OrdersPlaces).Chunk(PlaceEntry.Size).Select(bytes => PlaceEntry.Decode(bytes)!.Value)];
}
