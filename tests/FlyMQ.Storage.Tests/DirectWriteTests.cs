using System.Collections.Concurrent;
using FlyMQ.Base.Buffers;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>Writes past the page cache, on the machine's own file system.</summary>
public sealed class DirectWriteTests : IDisposable
{
    private const int Mebi = 1 << 20, BatchBytes = 300_000;

    private static readonly TopicIdPartition Orders = new(Guid.NewGuid(), 0);

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UnixEpoch);
    private readonly NotingFiles _files = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_reader_finds_each_byte_while_writes_of_both_kinds_begin_and_end_anywhere()
    {
        var random = new Random(1);
        var content = new byte[24 * Mebi];
        random.NextBytes(content);
        using var file = OsFiles.Instance.Open(Path.Combine(_folder, "file"), FileOpenMode.CreateNew);
        var written = 0;
        var reading = Task.Factory.StartNew(ReadTheEnd, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        try
        {
            int[] lengths = [4096, 8192, 1, 4094, 1, 4097, 100, Mebi, Mebi + 4096, 3 * Mebi, 300_001];
            for (var i = 0; written < content.Length; i++)
            {
                var piece = content.AsMemory(written, Math.Min(content.Length - written, lengths[i < lengths.Length ? i : random.Next(lengths.Length)]));
                var cut = random.Next(piece.Length + 1);
                ReadOnlyMemory<byte>[] sources = [piece[..cut], default, piece[cut..]];
                if ((i >= lengths.Length && random.Next(3) == 0) || !file.TryWriteDirect(sources, written))
                {
                    file.Write(sources, written);
                }

                Assert.Equal(written + piece.Length, file.Length);
                Volatile.Write(ref written, written + piece.Length);
            }
        }
        finally
        {
            Volatile.Write(ref written, content.Length);
        }

        await reading;
        file.Flush();
        Assert.True(File.ReadAllBytes(Path.Combine(_folder, "file")).AsSpan().SequenceEqual(content));

        void ReadTheEnd()
        {
            var read = new byte[200_000];
            while (Volatile.Read(ref written) is var end && end < content.Length)
            {
                var from = Math.Max(0, end - read.Length);
                Assert.Equal(end - from, file.Read(read.AsSpan(0, end - from), from));
                Assert.True(read.AsSpan(0, end - from).SequenceEqual(content.AsSpan(from..end)), $"Wrong bytes before {end}.");
            }
        }
    }

    // The exception ended the settler's thread, and with it the broker.
    [Fact]
    public void A_direct_write_that_gets_no_buffer_leaves_the_bytes_to_the_page_cache()
    {
        using var file = OsFiles.Instance.Open(Path.Combine(_folder, "file"), FileOpenMode.CreateNew);

        RefusedSystemCalls.MapFails(2 * HugePage.Bytes, () => Assert.False(file.TryWriteDirect([new byte[8192]], 0)));
    }

    [Fact]
    public async Task A_busy_store_writes_past_the_cache_until_somebody_reads_from_a_segment()
    {
        await using (var store = Open(directWrites: true))
        {
            var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
            Assert.Contains(true, await LoadAsync(store, log));

            log.Read(Offset.Zero, log.EndOffset, 1, atLeastOneBatch: true).Records!.Dispose();
            Assert.DoesNotContain(true, await LoadAsync(store, log));

            _time.Advance(Settling.CacheBypass.ReadFor);
            // A checkpoint is due now. During the next load it might empty the tails before they fill.
            Assert.False(Assert.Single(await LoadAsync(store, log, batches: 1)));
            Assert.Contains(true, await LoadAsync(store, log));

            // Averaged over ten intervals, the last load is too small to keep the store busy.
            _time.Advance(10 * Settling.StoreLoad.Interval);
            Assert.False(Assert.Single(await LoadAsync(store, log, batches: 1)));
        }

        // Without a clean stop.
        await using var reopened = Open(directWrites: true);
        var batches = reopened.Find(Orders)!.ReadAll(Offset.Zero);
        Assert.Equal(Enumerable.Range(0, 182).Select(i => (i, (byte)i)), batches.Select(batch => ((int)batch.Header.BaseOffset.Value, batch.Bytes[BatchBytes / 2])));
    }

    // A settler that kept up, or a checkpoint, kept the tails from filling. The store then counted as calm at full load, and filled the page cache.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_store_stays_busy_as_long_as_its_load_lasts(bool isMemoryLow)
    {
        var options = new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, Threads = false };
        options = isMemoryLow ? options with { LimitNow = _ => 12 * Mebi } : options with { TailMemoryBytes = 12 * Mebi };
        await using var store = LogStore.Open(_files, options, _ => LogConfig.Default, _time, NullLogger.Instance);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        store.Load.NoteBusy();

        // 11 batches are a quarter of the tails' memory. That keeps a store busy, but does not make it so.
        int[] batchesOfSeconds = [11, 30, 11, 10, 11];
        Assert.Equal([true, true, true, false, false], batchesOfSeconds.Select(BypassesCache).ToList());
        Assert.Equal(Enumerable.Range(0, batchesOfSeconds.Sum()).Select(i => (byte)i), log.ReadAll(Offset.Zero).Select(batch => batch.Bytes[BatchBytes / 2]));

        bool BypassesCache(int batches)
        {
            _files.Writes.Clear();
            for (var i = 0; i < batches; i++)
            {
                log.Append(TestBatches.Batch(1, valueBytes: BatchBytes, fill: (byte)log.EndOffset.Value), new LeaderEpoch(1));
                store.FlushOnce();
            }

            _time.Advance(TimeSpan.FromSeconds(1));
            store.SettleOnce();
            return _files.Writes.Contains(true);
        }
    }

    [Theory]
    [InlineData(true, 200_000, 999, true)]
    [InlineData(false, 200_000, 0, false)]
    [InlineData(true, 300_000, 0, false)]
    [InlineData(true, 200_000, 1000, false)]
    [Trait("long", "sizes")]
    public async Task A_settler_sleeps_for_the_journal_only_if_it_is_busy_with_small_pieces_and_its_turn_is_young(bool isBusy, int pieceBytes, int turnMs, bool sleeps)
    {
        await using var store = LogStore.Open(OsFiles.Instance, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0 }, _ => LogConfig.Default, _time, NullLogger.Instance);
        var logs = await Task.WhenAll(Enumerable.Range(0, 80).Select(async i => await store.CreateAsync(Orders with { Partition = i }, "orders", LogConfig.Default)));

        // On the settler's thread, so that this turn finds all batches. They are too few to make the store busy.
        await store.OnSettlerAsync(() =>
        {
            Assert.All(logs, log => Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(1, valueBytes: pieceBytes, fill: (byte)log.Id.Partition), new LeaderEpoch(1)).Fault));
            Assert.True(SpinWait.SpinUntil(() => store.Progress.Flushed == store.Progress.Appended, TimeSpan.FromMinutes(1)));
            _time.Advance(TimeSpan.FromMilliseconds(turnMs));
            if (isBusy)
            {
                store.Load.NoteBusy();
            }
        });

        // The journal writes no more, and the settler finishes all the same.
        Assert.True(SpinWait.SpinUntil(() => logs.All(log => log.TailStartOffset == log.EndOffset), TimeSpan.FromMinutes(1)));
        Assert.Equal(sleeps, store.Pace.Sleeps > 0);
        Assert.All(logs, log => Assert.Equal(log.Id.Partition, Assert.Single(log.ReadAll(Offset.Zero)).Bytes[pieceBytes / 2]));
    }

    [Theory]
    [InlineData(100, false, 50, 100)]
    [InlineData(100, true, 4, 10)]
    [InlineData(400, false, 14, 40)]
    public async Task Only_under_light_load_the_settler_writes_small_pieces(int batches, bool isAwaited, int minWrites, int maxWrites)
    {
        var (files, writes) = (new WatchedFiles(), 0);
        await using var store = LogStore.Open(files, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0 }, _ => LogConfig.Default, _time, NullLogger.Instance);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        files.Before = (call, path) => Interlocked.Add(ref writes, call == "Write" && path.EndsWith(".log", StringComparison.Ordinal) ? 1 : 0);

        // On the settler's thread, so that its next round finds all of them.
        await store.OnSettlerAsync(() =>
        {
            Assert.All(Enumerable.Range(0, batches), i => log.Append(TestBatches.Batch(1, valueBytes: 40_000, fill: (byte)i), new LeaderEpoch(1)));
            Assert.True(SpinWait.SpinUntil(() => store.Journal.WrittenBytes > batches * 40_000, TimeSpan.FromMinutes(1)));
            if (isAwaited)
            {
                store.SettleSoon();
            }
        });

        Assert.True(SpinWait.SpinUntil(() => log.TailStartOffset == log.EndOffset, TimeSpan.FromMinutes(1)));
        Assert.InRange(writes, minWrites, maxWrites);
        Assert.Equal(Enumerable.Range(0, batches).Select(i => (byte)i), log.ReadAll(Offset.Zero).Select(batch => batch.Bytes[20_000]));
    }

    [Fact]
    public async Task The_operator_can_send_everything_through_the_cache()
    {
        await using var store = Open(directWrites: false);
        Assert.DoesNotContain(true, await LoadAsync(store, await store.CreateAsync(Orders, "orders", LogConfig.Default)));
    }

    [Theory]
    [InlineData(300_000, true, true, true)]
    [InlineData(100_000, true, true, false)]
    [InlineData(300_000, false, false, false)]
    [Trait("needs", "linux")]
    public async Task The_page_cache_keeps_only_what_it_should(int batchBytes, bool bypassesCache, bool leavesCache, bool isDirect)
    {
        ThreadCounters.SkipUnlessCountedIn(_folder);
        await using var store = LogStore.Open(
            OsFiles.Instance, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, Threads = false }, _ => LogConfig.Default, _time, NullLogger.Instance);
        store.LogFiles.WriteBack.LimitBytes = () => 0;
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        if (bypassesCache)
        {
            store.Load.NoteBusy();
        }

        const int Batches = 40;
        for (var i = 0; i < Batches; i++)
        {
            log.Append(TestBatches.Batch(1, valueBytes: batchBytes, fill: (byte)i), new LeaderEpoch(1));
            store.FlushOnce();
            store.SettleOnce();
        }

        var before = ThreadCounters.BytesReadFromDisk;
        Assert.Equal(Enumerable.Range(0, Batches).Select(i => (byte)i), log.ReadAll(Offset.Zero).Select(batch => batch.Bytes[batchBytes / 2]));
        Assert.Equal(leavesCache, ThreadCounters.BytesReadFromDisk - before > log.SizeInBytes / 2);
        Assert.Equal(isDirect ? log.SizeInBytes : 0, store.Metrics.DirectBytes);
    }

    [Fact]
    public async Task A_file_system_without_direct_writes_gets_all_bytes_through_the_cache()
    {
        await using var store = LogStore.Open(
            new NotingFiles { HasDirectWrites = false }, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, Threads = false }, _ => LogConfig.Default, _time, NullLogger.Instance);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        store.Load.NoteBusy();
        log.Append(TestBatches.Batch(1, valueBytes: BatchBytes, fill: 7), new LeaderEpoch(1));
        store.FlushOnce();
        store.SettleOnce();

        Assert.Equal((log.SizeInBytes, 0), (store.Metrics.SettledBytes, store.Metrics.DirectBytes));
        Assert.Equal(7, Assert.Single(log.ReadAll(Offset.Zero)).Bytes[BatchBytes / 2]);
    }

    /// <returns>For each write to a segment, whether it went past the cache.</returns>
    private async Task<bool[]> LoadAsync(LogStore store, IPartitionLog log, int batches = 60)
    {
        _files.Writes.Clear();
        for (var i = 0; i < batches; i++)
        {
            await store.WaitForRoomAsync(TestContext.Current.CancellationToken);
            Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(1, valueBytes: BatchBytes, fill: (byte)log.EndOffset.Value), new LeaderEpoch(1)).Fault);
        }

        Assert.True(SpinWait.SpinUntil(
            () =>
            {
                store.SettleSoon();
                return log.TailStartOffset == log.EndOffset;
            },
            TimeSpan.FromMinutes(1)));
        // A deletion waits for the settler's next turn, so the last one is over.
        await store.CreateAsync(Orders with { Partition = 1 }, "orders", LogConfig.Default);
        await store.DeleteAsync(Orders with { Partition = 1 });
        return [.. _files.Writes];
    }

    // The settler's clock does not empty the tails, so they fill on a slow machine too.
    private LogStore Open(bool directWrites) => LogStore.Open(
        _files, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, TailMemoryBytes = 12 * Mebi, JournalFileBytes = 4 * Mebi, DirectWrites = directWrites, SettleInterval = TimeSpan.FromMinutes(1) },
        _ => LogConfig.Default, _time, NullLogger.Instance);

    private sealed class NotingFiles : ForwardedFiles
    {
        public ConcurrentQueue<bool> Writes { get; } = new();

        public bool HasDirectWrites { get; init; } = true;

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
            path.EndsWith(".log", StringComparison.Ordinal) ? new NotingFile(base.Open(path, mode, hint), Writes, HasDirectWrites) : base.Open(path, mode, hint);

        private sealed class NotingFile(IFile file, ConcurrentQueue<bool> writes, bool hasDirectWrites) : ForwardedFile(file)
        {
            public override void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
            {
                writes.Enqueue(false);
                base.Write(sources, position);
            }

            public override bool TryWriteDirect(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
            {
                writes.Enqueue(true);
                return hasDirectWrites && Inner.TryWriteDirect(sources, position);
            }
        }
    }
}
