using System.Globalization;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.GameDay;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.Compatibility.Wire;
using static FlyMQ.Compatibility.Wire.RawRequests;

namespace FlyMQ.Compatibility.Health;

/// <summary>A broker whose disk has only its reserve left. The broker must not use that up by itself, because it cannot start without room.</summary>
[Trait("long", "faults")]
public sealed class DiskReserve
{
    private const string Topic = "orders";
    private const int ReserveMb = 100, Partitions = 8;
    private const short OffsetCommit = 8, OffsetFetch = 9, DeleteRecords = 21, CoordinatorNotAvailable = 15, PolicyViolation = 44, OutOfOrderSequence = 45, StorageError = 56;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Commits filled the reserve to the last byte. Then no topic could be deleted, and the broker did not start again.</summary>
    [Fact]
    public async Task Groups_commit_more_than_the_reserve_holds_and_the_broker_starts_again()
    {
        // Each commit has 32 KB, so all have twice the reserve.
        const int groups = 8, commits = 800;
        await using var disk = await PrivateDisk.MountAsync();
        await using var broker = await StartAsync(disk);
        using (var client = await RawConnection.OpenAsync(broker.Port, Cancel))
        {
            Assert.Equal(0, (await CreateAsync(client, Topic, Partitions)).Int16());
            await CommitAsync(client, "g0", CommitOf("g0", 0));
            await FillAsync(disk, leftMb: ReserveMb - 10);
            await Until.TrueAsync("a refused produce", async () => await ProduceAsync(client, [1]) == StorageError);
        }

        await Task.WhenAll(Enumerable.Range(0, groups).Select(async group =>
        {
            using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
            for (var offset = 1; offset <= commits; offset++)
            {
                await CommitAsync(client, $"g{group}", CommitOf($"g{group}", offset));
            }
        }));
        await broker.KillAsync();
        await broker.StartAgainAsync();

        using var again = await RawConnection.OpenAsync(broker.Port, Cancel);
        for (var group = 0; group < groups; group++)
        {
            Assert.Equal(commits, await CommittedAsync(again, $"g{group}"));
        }
    }

    [Fact]
    public async Task Commits_leave_the_last_quarter_of_the_reserve_alone()
    {
        await using var disk = await PrivateDisk.MountAsync();
        await using var broker = await StartAsync(disk);
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, Partitions)).Int16());
        await CommitAsync(client, "g", CommitOf("g", 1));

        var ballast = await FillAsync(disk, leftMb: (ReserveMb / 4) - 5);
        await broker.UntilLoggedAsync("commits of offsets and changes of groups are refused too");

        await client.SendAsync(CommitOf("g", 2), Cancel);
        Assert.Equal([0, CoordinatorNotAvailable], (await client.ReceiveAsync(Cancel))[^2..].Select(b => (short)b));
        Assert.Equal(1, await CommittedAsync(client, "g"));
        File.Delete(ballast);
        await CommitAsync(client, "g", CommitOf("g", 3));
        Assert.Equal(3, await CommittedAsync(client, "g"));
        await broker.UntilLoggedAsync("There is room for groups again");
    }

    /// <summary>The trail grew into the reserve. All produces were then refused, and no deletion of records helped.</summary>
    [Fact]
    public async Task The_audit_trail_leaves_most_of_a_small_disk_to_records()
    {
        await using var disk = await PrivateDisk.MountAsync();
        await using var broker = await StartAsync(disk, snapshotEvery: 100);
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, Partitions)).Int16());
        var diskBytes = new DriveInfo(disk.FromOutside).TotalSize;
        var trail = new DirectoryInfo(Path.Combine(disk.FromOutside, "audit"));
        await FillAsync(disk, leftMb: ReserveMb + (int)(diskBytes >> 20) / 8);
        var change = Frames.LimitProducer(new string('\u0001', 30_000), 1_000_000);

        // Its lines take some 400 KB.
        for (var written = 0L; written < diskBytes / 5; written += 400_000)
        {
            await client.SendAsync(change, Cancel);
            Assert.Equal(0, new FrameReader(await client.ReceiveAsync(Cancel)).Skip(4 + 4 + 4).Int16());
        }

        await Until.TrueAsync("a free reserve", () => Task.FromResult(new DriveInfo(disk.FromOutside).AvailableFreeSpace > ReserveMb << 20));
        await Until.TrueAsync("an accepted batch", async () => await ProduceAsync(client, [1]) == 0);
        Assert.NotEmpty(trail.GetFiles("*.gz"));
    }

    [Fact]
    public async Task Changes_with_long_names_do_not_fill_the_reserve_through_the_audit_trail()
    {
        await using var disk = await PrivateDisk.MountAsync();
        await using var broker = await StartAsync(disk, more: KeyValuePair.Create("audit.rotate_bytes", $"{64 << 20}"));
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, Partitions)).Int16());
        await CommitAsync(client, "g", CommitOf("g", 1));
        var ballast = await FillAsync(disk, leftMb: (ReserveMb / 2) + 5);
        // Its lines take some 400 KB.
        var change = Frames.LimitProducer(new string('\u0001', 30_000), 1_000_000);

        await Until.TrueAsync("a refused change", async () => await ChangeAsync() == PolicyViolation);

        Assert.InRange(new DriveInfo(disk.FromOutside).AvailableFreeSpace >> 20, ReserveMb / 4, ReserveMb / 2);
        await CommitAsync(client, "g", CommitOf("g", 2));
        File.Delete(ballast);
        await Until.TrueAsync("an accepted change", async () => await ChangeAsync() == 0);

        async Task<short> ChangeAsync()
        {
            await client.SendAsync(change, Cancel);
            // After correlation id, pause and count.
            return new FrameReader(await client.ReceiveAsync(Cancel)).Skip(4 + 4 + 4).Int16();
        }
    }

    /// <summary>The last segment stayed, and most partitions have no other. So the runbook's way out of a full disk freed nothing.</summary>
    [Theory]
    [InlineData(-1)]
    [InlineData(7)]
    public async Task Deleting_all_records_of_a_partition_makes_room_for_new_ones(long producer)
    {
        await using var disk = await PrivateDisk.MountAsync();
        await using var broker = await StartAsync(disk);
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, 1)).Int16());
        var written = 0;
        for (; written < 40; written++)
        {
            Assert.Equal(0, await ProduceAsync(client, new byte[1_000_000], producer, written));
        }

        await Until.TrueAsync("a full segment", () => Directory.GetFiles($"{disk.FromOutside}/topics/{Topic}-0", "*.log").Sum(file => new FileInfo(file).Length) > written * 1_000_000L);
        await FillAsync(disk, leftMb: ReserveMb - 20);
        await broker.UntilLoggedAsync("produces are refused");

        await client.SendAsync(Frames.Header(DeleteRecords, 0, 1).Int32(1).String(Topic).Int32(1).Int32(0).Int64(-1).Int32(30_000).ToFrame(), Cancel);
        Assert.Equal([0, 0], (await client.ReceiveAsync(Cancel))[^2..]);

        await Until.TrueAsync("an accepted produce", async () => await ProduceAsync(client, "after the deletion"u8.ToArray(), producer, written) == 0);
        await broker.KillAsync();
        await broker.StartAgainAsync();
        using var again = await RawConnection.OpenAsync(broker.Port, Cancel);
        await again.SendAsync(Frames.FetchFrom(1, Topic, 0, written), Cancel);
        Assert.Equal(1, (await again.ReceiveAsync(Cancel)).AsSpan().Count("after the deletion"u8));
    }

    /// <summary>A snapshot of the metadata found no inode, which ended the broker.</summary>
    [Fact]
    public async Task A_disk_without_inodes_is_a_full_disk()
    {
        await using var disk = await PrivateDisk.MountAsync(inodes: 1500);
        await using var broker = await StartAsync(disk, snapshotEvery: 5);
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        Assert.Equal(0, (await CreateAsync(client, Topic, 1)).Int16());
        var tooWide = await CreateAsync(client, "wide", 200);
        Assert.Equal(StorageError, tooWide.Int16());
        Assert.Matches("^The disk is full: [0-9]+ inodes are free in .*, and 200 new partition.s. need 38[0-9][0-9].", tooWide.String());
        var others = Directory.CreateDirectory(Path.Combine(disk.FromOutside, "others"));
        Assert.Throws<IOException>(() =>
        {
            for (var i = 0; i < 1500; i++)
            {
                File.Create(Path.Combine(others.FullName, $"{i}")).Dispose();
            }
        });

        for (var i = 1; i <= 30; i++)
        {
            await SetAsync(client, TopicResource, Topic, "retention.ms", $"{i}000000");
        }

        await broker.UntilLoggedAsync("inodes are free in");
        Assert.Equal(StorageError, await ProduceAsync(client, [1]));
        others.Delete(recursive: true);
        await Until.TrueAsync("an accepted produce", async () => await ProduceAsync(client, [1]) == 0);
    }

    /// <summary>A partition gets most of its files after its creation, and some only at a stop. The stop took the last inodes, and no start succeeded.</summary>
    [Fact]
    public async Task A_broker_starts_again_with_as_many_partitions_as_its_inodes_allow()
    {
        const int partitions = 50;
        await using var disk = await PrivateDisk.MountAsync(inodes: 4000);
        await using var broker = await StartAsync(disk);
        var topics = 0;
        using (var client = await RawConnection.OpenAsync(broker.Port, Cancel))
        {
            while ((await CreateAsync(client, $"t{topics}", partitions)).Int16() == 0)
            {
                topics++;
            }

            for (var i = 0; i < topics * partitions; i++)
            {
                await client.SendAsync(Frames.ProduceTo(1, $"t{i / partitions}", i % partitions, Frames.AcksAll, Frames.Batch("the only record"u8.ToArray())), Cancel);
                await client.ReceiveAsync(Cancel);
            }
        }

        Assert.Equal(0, await broker.StopAsync());
        await broker.StartAgainAsync();

        using var again = await RawConnection.OpenAsync(broker.Port, Cancel);
        await again.SendAsync(Frames.FetchFrom(1, "t0", 0, 0), Cancel);
        Assert.Equal(1, (await again.ReceiveAsync(Cancel)).AsSpan().Count("the only record"u8));
    }

    /// <summary>A stop wrote an index and a snapshot for each partition, until no byte was left for the next start.</summary>
    [Fact]
    public async Task A_stop_leaves_the_last_bytes_to_the_next_start()
    {
        const int partitions = 1000;
        await using var disk = await PrivateDisk.MountAsync();
        await using var broker = await StartAsync(disk);
        var batch = Frames.IdempotentBatch(7, 0, 0, "the only record"u8.ToArray());
        using (var client = await RawConnection.OpenAsync(broker.Port, Cancel))
        {
            Assert.Equal(0, (await CreateAsync(client, Topic, partitions)).Int16());
            for (var i = 0; i < partitions; i++)
            {
                await client.SendAsync(Frames.ProduceTo(1, Topic, i, Frames.AcksAll, batch), Cancel);
                await client.ReceiveAsync(Cancel);
            }
        }

        // This start ends with a checkpoint, so the records and their epochs have their blocks.
        await broker.KillAsync();
        await broker.StartAgainAsync();
        var ballast = await FillAsync(disk, leftMb: 3);
        await broker.UntilLoggedAsync("commits of offsets and changes of groups are refused too");

        Assert.Equal(0, await broker.StopAsync());
        await broker.StartAgainAsync();

        File.Delete(ballast);
        using var again = await RawConnection.OpenAsync(broker.Port, Cancel);
        await Until.TrueAsync("an accepted retry", async () => await ProduceAsync(again, "the only record"u8.ToArray(), producer: 7, sequence: 0) == 0);
        await again.SendAsync(Frames.FetchFrom(1, Topic, 0, 0), Cancel);
        Assert.Equal(1, (await again.ReceiveAsync(Cancel)).AsSpan().Count("the only record"u8));
    }

    /// <summary>A stop counted one block for each snapshot of producers. These take 23 KB.</summary>
    [Fact]
    public async Task A_stop_leaves_the_last_bytes_however_many_producers_there_are()
    {
        const int partitions = 300, producers = 100, batches = 5;
        await using var disk = await PrivateDisk.MountAsync();
        await using var broker = await StartAsync(disk);
        using (var client = await RawConnection.OpenAsync(broker.Port, Cancel))
        {
            Assert.Equal(0, (await CreateAsync(client, Topic, partitions)).Int16());
            for (var i = 0; i < producers * batches; i++)
            {
                var batch = Frames.IdempotentBatch(i / batches, 0, i % batches, [1]);
                await client.SendAsync(ProduceTo(Topic, partitions).Each(partitions, (frame, p) => frame.Int32(p).Int32(batch.Length).Raw(batch)).ToFrame(), Cancel);
                Assert.Equal(0, FirstErrorOfProduce(await client.ReceiveAsync(Cancel)));
            }
        }

        // This start ends with a checkpoint. Without it, the next start could make room by deleting whatever the stop has written.
        await broker.KillAsync();
        await broker.StartAgainAsync();
        var ballast = await FillAsync(disk, leftMb: 17);

        Assert.Equal(0, await broker.StopAsync());
        Assert.InRange(new DriveInfo(disk.FromOutside).AvailableFreeSpace, (ReserveMb << 20) / 8, 17 << 20);
        Assert.Empty(Directory.GetFiles(Path.Combine(disk.FromOutside, "topics", $"{Topic}-0"), "*.snapshot"));
        await broker.StartAgainAsync();

        File.Delete(ballast);
        using var again = await RawConnection.OpenAsync(broker.Port, Cancel);
        // The partition knows the producer although it has no snapshot.
        await Until.TrueAsync("a refused gap in the sequence", async () => await ProduceAsync(again, [2], producer: producers - 1, sequence: batches + 1) == OutOfOrderSequence);
        await Until.TrueAsync("an accepted batch", async () => await ProduceAsync(again, [2], producer: producers - 1, sequence: batches) == 0);
    }

    private static Task<BrokerProcess> StartAsync(PrivateDisk disk, int snapshotEvery = 10_000, params KeyValuePair<string, string>[] more)
    {
        SuiteEnvironment.OnlyFlyMQ();
        return BrokerProcess.StartAsync(new BrokerSettings
        {
            Wrapper = disk.Enter,
            FlyMQ = new Dictionary<string, string>(more)
            {
                ["data_dir"] = disk.Folder,
                ["storage.min_free_bytes"] = $"{ReserveMb << 20}",
                ["storage.journal_file_bytes"] = $"{4 << 20}",
                ["topics.segment_bytes"] = "1GiB",
                ["storage.journal_bytes"] = $"{8 << 20}",
                ["storage.tail_memory_bytes"] = $"{16 << 20}",
                ["metadata.snapshot_every_commands"] = snapshotEvery.ToString(CultureInfo.InvariantCulture),
            },
        });
    }

    /// <returns>The file of another program that has taken the room.</returns>
    private static async Task<string> FillAsync(PrivateDisk disk, int leftMb)
    {
        var ballast = Path.Combine(disk.FromOutside, "ballast");
        await File.WriteAllBytesAsync(ballast, new byte[new DriveInfo(disk.FromOutside).AvailableFreeSpace - (leftMb << 20)], Cancel);
        return ballast;
    }

    private static byte[] CommitOf(string group, long offset) => Frames.Header(OffsetCommit, 2, 1).String(group).Int32(-1).String("").Int64(-1).Int32(1).String(Topic).Int32(Partitions)
        .Each(Partitions, (frame, i) => frame.Int32(i).Int64(offset).String(new string('m', 4000))).ToFrame();

    private static async Task<long> CommittedAsync(RawConnection client, string group)
    {
        var fetch = Frames.Header(OffsetFetch, 2, 1).String(group).Int32(1).String(Topic).Int32(1).Int32(Partitions - 1).ToFrame();
        // The answer ends with the group's error. The offset comes after correlation id, topic and partition.
        return new FrameReader(await UntilAcceptedAsync(client, group, fetch, answer => answer is [.., 0, 0])).Skip(4 + 4).SkipString().Skip(4 + 4).Int64();
    }

    private static async Task<short> ProduceAsync(RawConnection client, byte[] value, long producer = -1, int sequence = -1)
    {
        var error = await RawRequests.ProduceAsync(client, Topic, producer < 0 ? Frames.Batch(value) : Frames.IdempotentBatch(producer, 0, sequence, value));
        // Clients of version 3 do not know KAFKA_STORAGE_ERROR, and get NOT_LEADER_OR_FOLLOWER for it.
        return error == 6 ? StorageError : error;
    }
}
