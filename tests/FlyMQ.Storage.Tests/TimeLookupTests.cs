using System.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Records found by time while the settler moves them, and the memory that a search gives back.</summary>
public sealed class TimeLookupTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private static readonly LeaderEpoch Epoch = new(1);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-times-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_search_by_time_gives_back_the_tails_memory_to_the_last_byte()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Append(TestBatches.Batch(1), Epoch);
        SettleAll(store);
        var settled = store.TailLoad.MemoryBytes;
        // Several chunks, and each search matches the batches of all of them.
        for (var i = 0; i < 100; i++)
        {
            log.Append(TestBatches.Batch(1, 2000 + i, valueBytes: 10_000), Epoch);
        }

        store.FlushOnce();
        for (var i = 0; i < 100; i++)
        {
            Assert.Equal(new Offset(i + 1), log.FindByTimestamp(2000 + i, log.EndOffset)!.Value.Offset);
            Assert.Null(log.FindByTimestamp(2000 + i, Offset.Zero));
            Assert.Equal(new Offset(100), log.FindMaxTimestamp(log.EndOffset)!.Value.Offset);
            Assert.Equal(101, log.RecoverProducers().Batches.Count());
            Assert.Equal(Offset.Zero, log.RecoverProducers().Batches.First().BaseOffset);
        }

        SettleAll(store);
        Assert.Equal(settled, store.TailLoad.MemoryBytes);
    }

    [Theory]
    [InlineData(6, 10, false)]
    [InlineData(6, 11, true)]
    public async Task A_search_reads_a_batch_from_its_segment_only_if_it_has_the_memory(int batchMb, int allowedMb, bool fits)
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Append(TestBatches.Batch(batchMb, 1000, valueBytes: 1 << 20), Epoch);
        SettleAll(store);

        Assert.Equal(fits, Fits(() => log.FindByTimestamp(1002, log.EndOffset, allowedMb << 20), offset: 2));
        Assert.Equal(fits, Fits(() => log.FindMaxTimestamp(log.EndOffset, allowedMb << 20), offset: batchMb - 1));

        static bool Fits(Func<TimestampedOffset?> search, long offset)
        {
            try
            {
                Assert.Equal(new Offset(offset), search()!.Value.Offset);
                return true;
            }
            catch (SearchMemoryException)
            {
                return false;
            }
        }
    }

    [Fact]
    public async Task A_record_that_moves_into_a_new_segment_during_the_search_is_found()
    {
        var files = new InterruptedFiles();
        var store = Open(files);
        var log = await store.CreateAsync(Orders, "orders", Small);
        log.Append(TestBatches.Batch(1, 1000), Epoch);
        SettleAll(store);
        await store.CloseCleanlyAsync(default);
        await store.DisposeAsync();

        // After a clean start the first search has to open the old segment's index. The settler is quicker.
        await using var again = Open(files);
        log = again.Find(Orders)!;
        log.Append(TestBatches.Batch(1, 2000), Epoch);
        again.FlushOnce();
        files.WhenOpened(".timeindex", () => SettleAll(again));
        Assert.Equal(new TimestampedOffset(new Offset(1), 2000, Epoch), log.FindByTimestamp(2000, log.EndOffset));
        Assert.Equal(2, log.SegmentCount);
    }

    [Fact]
    public async Task The_greatest_timestamp_is_found_when_its_record_moves_during_the_search()
    {
        var files = new InterruptedFiles();
        var store = Open(files);
        var log = await store.CreateAsync(Orders, "orders", Small);
        log.Append(TestBatches.Batch(1, 1000), Epoch);
        SettleAll(store);
        await store.CloseCleanlyAsync(default);
        await store.DisposeAsync();

        await using var again = Open(files);
        log = again.Find(Orders)!;
        log.Append(TestBatches.Batch(1, 2000), Epoch);
        again.FlushOnce();
        files.WhenOpened(".timeindex", () => SettleAll(again));
        Assert.Equal(new TimestampedOffset(new Offset(1), 2000, Epoch), log.FindMaxTimestamp(log.EndOffset));
    }

    [Fact]
    public async Task Every_record_is_found_by_time_while_the_settler_moves_it()
    {
        const int Records = 600;
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default with { SegmentBytes = 2000 });
        log.Append(TestBatches.Batch(1), Epoch);
        SettleAll(store);
        var settled = store.TailLoad.MemoryBytes;
        var flushed = 1L;
        var readers = Enumerable.Range(0, 3).Select(seed => Task.Run(() =>
        {
            var random = new Random(seed);
            for (long end; (end = Volatile.Read(ref flushed)) < Records;)
            {
                var wanted = end - 1 - random.Next((int)Math.Min(end, 5));
                Assert.Equal(new TimestampedOffset(new Offset(wanted), 1000 + wanted, Epoch), log.FindByTimestamp(1000 + wanted, log.EndOffset));
                Assert.True(log.FindMaxTimestamp(log.EndOffset)!.Value.Offset.Value >= end - 1);
            }
        })).ToList();
        try
        {
            for (var i = 1; i < Records && !readers.Exists(r => r.IsFaulted); i++)
            {
                log.Append(TestBatches.Batch(1, 1000 + i), Epoch);
                store.FlushOnce();
                Volatile.Write(ref flushed, i + 1);
                if (i % 3 == 0)
                {
                    store.SettleOnce();
                }
            }
        }
        finally
        {
            Volatile.Write(ref flushed, Records);
        }

        await Task.WhenAll(readers);
        SettleAll(store);
        Assert.Equal(settled, store.TailLoad.MemoryBytes);
    }

    [Theory, InlineData(false), InlineData(true)]
    public async Task A_record_behind_a_batch_that_was_half_deleted_is_found_by_time(bool settle)
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Append(Batch(9, 1), Epoch);
        log.Append(Batch(5, 6, 6), Epoch);
        store.FlushOnce();
        if (settle)
        {
            store.SettleOnce();
        }

        var deletion = log.AdvanceStartOffsetAsync(new Offset(1));
        store.FlushOnce();
        await deletion;
        Assert.Equal(new TimestampedOffset(new Offset(1), 1, Epoch), log.FindByTimestamp(0, log.EndOffset));
        Assert.Equal(new TimestampedOffset(new Offset(2), 5, Epoch), log.FindByTimestamp(4, log.EndOffset));
        Assert.Equal(new TimestampedOffset(new Offset(3), 6, Epoch), log.FindByTimestamp(6, log.EndOffset));
        Assert.Null(log.FindByTimestamp(7, log.EndOffset));
        // The greatest of the records that are left, not the 9 that was deleted.
        Assert.Equal(new TimestampedOffset(new Offset(3), 6, Epoch), log.FindMaxTimestamp(log.EndOffset));
    }

    // Each answer is that of Apache Kafka 4.4 to the same records, but for a start inside of a batch, where Kafka names a deleted record.
    [Theory, InlineData(false), InlineData(true)]
    public async Task The_greatest_timestamp_is_that_of_the_first_record_that_has_it(bool settle)
    {
        await using var store = Open();
        await Expect(null);
        await Expect((0, -1), [-1, -1]);
        await Expect((1, 5), [-1], [5]);
        await Expect((0, 5), [5], [-1]);
        await Expect((1, 9), [5, 9, 9], [9, 3]);
        await Expect((0, 0), [0, 0]);
        await Expect((0, 7), [7, 3], [7]);
        await Expect((0, 9), [9, 1], [5, 6]);

        async Task Expect((long Offset, long TimestampMs)? expected, params long[][] batches)
        {
            var id = new TopicIdPartition(Guid.NewGuid(), 0);
            var log = await store.CreateAsync(id, id.TopicId.ToString(), LogConfig.Default);
            foreach (var batch in batches)
            {
                log.Append(Batch(batch), Epoch);
            }

            store.FlushOnce();
            if (settle)
            {
                store.SettleOnce();
            }

            Assert.Equal(expected is { } e ? new TimestampedOffset(new Offset(e.Offset), e.TimestampMs, Epoch) : null, log.FindMaxTimestamp(log.EndOffset));
            Assert.Null(log.FindByTimestamp(10, log.EndOffset));
        }
    }

    // The search looked for the headers' −1 in every batch of the log. Its time grew with the square of their number.
    [Theory, InlineData(false), InlineData(true)]
    public async Task A_timestamp_below_minus_one_counts_as_none_so_a_search_ends_at_the_first_batch(bool settle)
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        foreach (var sent in new[] { Batch(-7, -2), Batch(-2), Batch(-1) })
        {
            // As the leader corrects the header.
            RecordBatchHeader.TryRead(sent, out var header);
            log.Append(RecordBatchRewriter.WithHeader(new ReadOnlySequence<byte>(sent), header with { MaxTimestamp = -1 }, appendTimeMs: null, out _).ToArray(), Epoch);
        }

        store.FlushOnce();
        if (settle)
        {
            store.SettleOnce();
        }

        Assert.Equal(new TimestampedOffset(Offset.Zero, -1, Epoch), log.FindMaxTimestamp(log.EndOffset));
    }

    // 583 KB once took 1.6 GB.
    [Theory, InlineData(false), InlineData(true)]
    public async Task A_search_in_a_compressed_batch_needs_memory_for_a_piece_of_it(bool settle)
    {
        using var builder = new RecordBatchBuilder { Compression = CompressionType.Gzip };
        var value = new byte[1 << 20];
        for (var i = 0; i < 100; i++)
        {
            builder.Append(2000 + i, (byte[]?)null, value);
        }

        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        log.Append(builder.Build(), Epoch);
        store.FlushOnce();
        if (settle)
        {
            store.SettleOnce();
        }

        Assert.Equal(new Offset(50), log.FindByTimestamp(2050, log.EndOffset)!.Value.Offset);
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal(new Offset(99), log.FindByTimestamp(2099, log.EndOffset)!.Value.Offset);
        Assert.Equal(new Offset(99), log.FindMaxTimestamp(log.EndOffset)!.Value.Offset);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }

    private static LogConfig Small => LogConfig.Default with { SegmentMs = 500 };

    private static byte[] Batch(params ReadOnlySpan<long> timestamps)
    {
        using var builder = new RecordBatchBuilder();
        foreach (var timestampMs in timestamps)
        {
            builder.Append(timestampMs, (byte[]?)null, [1]);
        }

        return builder.Build();
    }

    private static void SettleAll(LogStore store)
    {
        store.FlushOnce();
        store.SettleOnce();
        store.GiveBackMemory();
    }

    private LogStore Open(IFiles? files = null) => LogStore.Open(
        files ?? OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0, ChunkBytes = 64 << 10, Sync = SyncMode.None }, _ => Small, TimeProvider.System, NullLogger.Instance);
}
