using FlyMQ.Records;
using FlyMQ.Storage.Backup;
using FlyMQ.Storage.Erasing;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>Deleted records leave every file of the data folder.</summary>
[Trait("needs", "linux")]
public sealed class ErasingTests : KeptStoreTests
{
    private static readonly LeaderEpoch Epoch = new(1);

    private static ReadOnlySpan<byte> Card => "4111 1111 1111 1111"u8;

    private string[] FilesWithCard =>
        [
            .. Directory
                .GetFiles(Folder, "*", SearchOption.AllDirectories)
                .Where(path => File.ReadAllBytes(path).AsSpan().IndexOf(Card) >= 0),
        ];

    public static MatrixTheoryData<string, bool, bool> Cases =>
        new(["topic", "all records", "a batch", "a part of a batch"], [false, true], [false, true]);

    [Theory, MemberData(nameof(Cases))]
    public async Task A_deleted_record_is_in_no_file_after_three_intervals_or_a_stop(
        string deleted,
        bool keepsBatches,
        bool stops
    )
    {
        var options = Options with { WriteOnce = keepsBatches };
        var survivors = new List<(long, string)>();
        await using (var store = Open(options))
        {
            var (orders, clicks) = (await BeginAsync(store, Orders), await BeginAsync(store, Clicks));
            // Small and large batches with the card, between large ones of a topic that stays.
            for (var round = 0; round < 24; round++)
            {
                Append(clicks, BatchBytes);
                orders.Append(BatchOf(round % 4 == 0 ? 2000 : 1, hasSurvivor: false), Epoch);
                Write(store, clicks);
            }

            orders.Append(BatchOf(1, hasSurvivor: deleted == "a part of a batch"), Epoch);
            var start = orders.EndOffset - (deleted == "a part of a batch" ? 1 : 0);
            Write(store, orders);
            orders.HighWatermark = orders.EndOffset;
            Assert.NotEmpty(FilesWithCard);
            if (deleted == "topic")
            {
                await store.DeleteAsync(Orders);
            }
            else
            {
                await orders.AdvanceStartOffsetAsync(deleted == "all records" ? orders.EndOffset : start);
                survivors = RecordsOf(orders);
            }

            await (stops ? store.CloseCleanlyAsync(CancellationToken.None) : PassIntervalsAsync(store, 3));

            Assert.Empty(FilesWithCard);
        }

        Assert.Empty(Warnings);
        await using var started = Open(options);
        AssertWhole(started.Find(Clicks)!);
        Assert.Equal(survivors, started.Find(Orders) is { } log ? RecordsOf(log) : []);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_value_that_compaction_has_replaced_is_in_no_file_after_three_intervals_or_a_stop(bool stops)
    {
        var config = Config with { SegmentBytes = 100, Compaction = new() };
        await using (var store = Open(Options with { WriteOnce = false }))
        {
            var log = await store.CreateAsync(Orders, "orders", config);
            log.Listener = new Cleanable(log);
            foreach (var value in (byte[][])[Card.ToArray(), [1], [2]])
            {
                using var builder = new RecordBatchBuilder();
                builder.Append(1000, "customer"u8.ToArray(), value);
                log.Append(builder.Build().ToArray(), Epoch);
                store.FlushOnce();
                log.HighWatermark = log.EndOffset;
                store.CheckpointOnce();
            }

            Assert.True(store.CleanOnce());
            Assert.NotEmpty(FilesWithCard);

            await (stops ? store.CloseCleanlyAsync(CancellationToken.None) : PassIntervalsAsync(store, 3));

            Assert.Empty(FilesWithCard);
        }

        await using var started = Open(Options);
        Assert.Equal([(1, "AQ=="), (2, "Ag==")], RecordsOf(started.Find(Orders)!));
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task What_an_earlier_process_has_left_goes_too(bool keepsBatches)
    {
        var options = Options with { WriteOnce = keepsBatches };
        await using (var store = Open(options))
        {
            var (orders, clicks) = (await BeginAsync(store, Orders), await BeginAsync(store, Clicks));
            for (var round = 0; round < 40; round++)
            {
                Append(clicks, BatchBytes);
                orders.Append(BatchOf(1, hasSurvivor: false), Epoch);
                Write(store, clicks);
            }

            await store.DeleteAsync(Orders);
        }

        await using var started = Open(options);
        Assert.NotEmpty(FilesWithCard);
        await PassIntervalsAsync(started, 1);

        Assert.Empty(FilesWithCard);
        AssertWhole(started.Find(Clicks)!);
    }

    [Fact]
    public async Task The_stores_threads_erase_by_themselves()
    {
        var time = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var pause = TimeSpan.FromMilliseconds(2);
        var options = Options with { Threads = true, SettleInterval = pause, IdleInterval = pause };
        await using var store = Open(options, time: time);
        var log = await BeginAsync(store, Orders);
        log.Append(BatchOf(1, hasSurvivor: true), Epoch);
        await log.AdvanceStartOffsetAsync(log.EndOffset - 1);
        var survivors = RecordsOf(log);

        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (MayHaveCard())
        {
            time.Advance(Eraser.Interval);
            await Task.Delay(10, patience.Token);
        }

        Assert.Equal(survivors, RecordsOf(log));

        bool MayHaveCard()
        {
            try
            {
                return FilesWithCard.Length > 0;
            }
            catch (FileNotFoundException)
            {
                return true;
            }
        }
    }

    [Fact]
    public async Task A_backup_keeps_the_records_that_are_erased_while_it_runs()
    {
        var target = Directory.CreateDirectory(Path.Combine(Root, "backup")).FullName;
        await using (var store = Open(Options))
        {
            await WriteBothAsync(store);
            store.CollectOnce();
            var (disk, log) = (new Disk(), store.Find(Orders)!);
            disk.BeforeOpen = path =>
            {
                if (path.StartsWith(Path.Combine(target, "topics"), StringComparison.Ordinal))
                {
                    disk.BeforeOpen = null;
                    Assert.True(log.AdvanceStartOffsetAsync(new Offset(30)).AsTask().IsCompletedSuccessfully);
                    Assert.True(PassIntervalsAsync(store, 3).AsTask().IsCompletedSuccessfully);
                    Assert.False(File.Exists(Path.ChangeExtension(OrdersLog, ".places")));
                }
            };

            FolderSnapshot.Copy(disk, Folder, target, keptFreeBytes: 0);
        }

        await AssertWholeAfterStartAsync(Options with { DataDir = target });
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Batches_leave_kept_files_that_are_mostly_holes(bool deletesLargeTopic)
    {
        await using (var store = Open(Options))
        {
            var (orders, clicks) = (await BeginAsync(store, Orders), await BeginAsync(store, Clicks));
            for (var round = 0; round < 90; round++)
            {
                Write(store, round % 15 == 0 ? orders : clicks);
            }

            var files = KeptFiles;
            await store.DeleteAsync(deletesLargeTopic ? [Clicks] : []);
            await PassIntervalsAsync(store, 3);

            Assert.Equal(deletesLargeTopic ? [] : files, files.Intersect(KeptFiles));
            Appended.TryRemove(Clicks, out _);
        }

        await AssertWholeAfterStartAsync(Options);
    }

    [Fact]
    public async Task A_stop_that_has_no_time_to_erase_says_so_and_the_next_one_does_it()
    {
        await using (var store = Open(Options with { EraseAtStop = TimeSpan.Zero }))
        {
            var log = await BeginAsync(store, Orders);
            log.Append(BatchOf(1, hasSurvivor: true), Epoch);
            await log.AdvanceStartOffsetAsync(log.EndOffset - 1);
            await store.CloseCleanlyAsync(CancellationToken.None);
        }

        Assert.Contains(Warnings, line => line.Contains("may still hold deleted records", StringComparison.Ordinal));
        await using var started = Open(Options);
        await started.CloseCleanlyAsync(CancellationToken.None);
        Assert.Empty(FilesWithCard);
    }

    // Cards fill the first record to both of its ends, so that each page of it has one.
    private static byte[] BatchOf(int cards, bool hasSurvivor)
    {
        using var builder = new RecordBatchBuilder();
        builder.Append(1000, key: null, Enumerable.Repeat(Card.ToArray(), cards).SelectMany(card => card).ToArray());
        if (hasSurvivor)
        {
            builder.Append(1001, key: null, "stays"u8.ToArray());
        }

        return builder.Build().ToArray();
    }

    private static List<(long Offset, string Value)> RecordsOf(IPartitionLog log)
    {
        List<(long, string)> records = [];
        foreach (var (header, bytes) in log.ReadAll(log.StartOffset))
        {
            using var opened = OpenedBatch.Open(bytes, header, int.MaxValue);
            foreach (var record in opened.Records)
            {
                if (record.Offset >= log.StartOffset)
                {
                    records.Add((record.Offset.Value, Convert.ToBase64String(record.Value)));
                }
            }
        }

        return records;
    }

    // The settler's work, with a checkpoint in each turn.
    private static ValueTask PassIntervalsAsync(LogStore store, int intervals)
    {
        for (var interval = 0; interval < intervals; interval++)
        {
            store.Eraser.BeginInterval();
            for (var turn = 0; turn < 4; turn++)
            {
                store.Eraser.TakeTurn();
                store.FlushOnce();
                store.CheckpointOnce();
            }

            store.CollectOnce();
        }

        return ValueTask.CompletedTask;
    }
}
