using System.Collections.Concurrent;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>Other tests would use memory meanwhile.</summary>
[CollectionDefinition(nameof(IndexMemoryTests), DisableParallelization = true)]
public sealed class NothingBesideIndexMemory;

/// <summary>Indexes need little memory, however long segments are, and whatever the number of logs. Entries that memory lacks are found in the index files.</summary>
[Collection(nameof(IndexMemoryTests))]
[Trait("long", "limits")]
public sealed class IndexMemoryTests : IDisposable
{
    private const int Logs = 40, BatchesOfEach = 10_000, MaxBytes = 4 << 20;
    private const long StartMs = 1_800_000_000_000;

    private static readonly LeaderEpoch Epoch = new(1);
    private static readonly byte[][] Batches = [.. Enumerable.Range(0, BatchesOfEach).Select(i => TestBatches.Batch(1, StartMs + i))];
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-indexes-").FullName;
    private readonly FakeTimeProvider _time = new(DateTimeOffset.FromUnixTimeMilliseconds(StartMs));
    private readonly WatchedIndexes _files = new();

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    // 400,000 entries: 10 MB at least if they stayed in memory.
    [Fact]
    public async Task Logs_that_are_written_to_for_long_need_little_memory_for_their_indexes()
    {
        await using var store = Open(indexMemoryBytes: 1 << 20);
        await Create(store);
        var before = GC.GetTotalMemory(forceFullCollection: true);
        for (var i = 0; i < BatchesOfEach; i += 1000)
        {
            Append(store, 1000);
            store.SettleOnce();
        }

        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, MaxBytes);
        CheckRecords(store, BatchesOfEach);
        store.CheckpointOnce();
        CheckRecords(store, BatchesOfEach);
    }

    [Fact]
    public async Task Start_after_a_kill_reads_no_index_of_a_log_that_nobody_has_written_to()
    {
        await Fill();
        _files.Read.Clear();
        var before = GC.GetTotalMemory(forceFullCollection: true);
        await using var store = Open();
        store.CheckpointOnce();
        Assert.Empty(_files.Read);
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, MaxBytes);
        CheckRecords(store, BatchesOfEach);
    }

    [Fact]
    public async Task Retention_reads_the_last_entries_of_the_oldest_segment_only()
    {
        var config = LogConfig.Default with { SegmentBytes = 400_000, IndexIntervalBytes = 1, RetentionMs = 60_000 };
        await Fill(config);
        await using var store = Open(config: config);
        Assert.All(store.Logs, log => log.HighWatermark = log.EndOffset);
        _files.Read.Clear();
        _time.Advance(TimeSpan.FromSeconds(30));
        Assert.All(store.Logs, log => Assert.Equal(0, log.ApplyRetention()));
        Assert.Equal(Logs, _files.Read.Count);
        Assert.All(_files.Read, file => Assert.True(file.Key.EndsWith("/00000000000000000000.timeindex", StringComparison.Ordinal) && file.Value <= 24, $"{file}"));
        _time.Advance(TimeSpan.FromSeconds(41));
        Assert.All(store.Logs, log => Assert.InRange(log.ApplyRetention(), 2, 10));
    }

    [Fact]
    public async Task Indexes_that_were_lost_are_built_again_within_the_same_memory()
    {
        var config = LogConfig.Default with { SegmentBytes = 400_000, IndexIntervalBytes = 1 };
        await Fill(config);
        var lost = Directory.GetFiles(_folder, "*index", SearchOption.AllDirectories).Order().ToList();
        Assert.True(lost.Count > 2 * Logs, $"{lost.Count} indexes.");
        lost.ForEach(File.Delete);
        await using var store = Open(indexMemoryBytes: 0, config: config);
        var before = GC.GetTotalMemory(forceFullCollection: true);
        CheckRecords(store, BatchesOfEach);
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, MaxBytes);
    }

    private static TopicIdPartition Id(int number) => new(new Guid("00000000-0000-4000-8000-00000000abcd"), number);

    private static void Append(LogStore store, int batches)
    {
        foreach (var log in store.Logs)
        {
            for (var i = 0; i < batches; i++)
            {
                log.Append(Batches[log.EndOffset.Value], Epoch);
            }
        }

        Assert.True(store.FlushOnce());
    }

    private static void CheckRecords(LogStore store, int records)
    {
        Assert.Equal(Logs, store.Logs.Count);
        foreach (var log in store.Logs)
        {
            Assert.Equal(records, log.EndOffset.Value);
            for (var offset = 0; offset < records; offset += 777)
            {
                var read = log.Read(new Offset(offset), log.EndOffset, 2 * Batches[0].Length, atLeastOneBatch: true);
                Assert.Equal((LogFault.None, offset + 2), (read.Fault, read.NextOffset.Value));
                read.Records!.Dispose();
                Assert.Equal(offset, log.FindByTimestamp(StartMs + offset, log.EndOffset)!.Value.Offset.Value);
            }
        }
    }

    // Killed: nothing is closed cleanly.
    private async Task Fill(LogConfig? config = null)
    {
        await using var store = Open(config: config);
        await Create(store, config);
        Append(store, BatchesOfEach);
        store.CheckpointOnce();
    }

    private static async Task Create(LogStore store, LogConfig? config = null)
    {
        for (var i = 0; i < Logs; i++)
        {
            await store.CreateAsync(Id(i), "orders", config ?? LogConfig.Default with { IndexIntervalBytes = 1 });
        }
    }

    private LogStore Open(long indexMemoryBytes = 64 << 20, LogConfig? config = null) => LogStore.Open(
        _files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0, IndexMemoryBytes = indexMemoryBytes, Sync = SyncMode.None }, _ => config ?? LogConfig.Default, _time, NullLogger.Instance);

    /// <summary>The real files. Counts the bytes that are read from index files.</summary>
    private sealed class WatchedIndexes : ForwardedFiles
    {
        public ConcurrentDictionary<string, long> Read { get; } = [];

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            var file = base.Open(path, mode, hint);
            return path.EndsWith("index", StringComparison.Ordinal) ? new Index(this, path, file) : file;
        }

        private sealed class Index(WatchedIndexes files, string path, IFile file) : ForwardedFile(file)
        {
            public override int Read(Span<byte> destination, long position)
            {
                var read = base.Read(destination, position);
                files.Read.AddOrUpdate(path, read, (_, before) => before + read);
                return read;
            }
        }
    }
}
