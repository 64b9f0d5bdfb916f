using System.Buffers.Binary;
using System.Text;
using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Recovery;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>What a start after a crash has to read beside the journal. The page cache may have none of it.</summary>
public sealed class RecoveryWorkTests : IDisposable
{
    /// <summary><see cref="InlineEntries"/> in a checkpoint. They are spelled out, because later versions have to read them.</summary>
    private const string EncodedInlineEntries = "DgIEBggKDAEAAAoKAAAAAA==";

    private static readonly ProducerSnapshotEntry[] InlineEntries = [new(7, 1, 2, new Offset(3), 4, 5, 6, new Offset(-1)), new(7, 1, 7, new Offset(8), 4, 5, 6, new Offset(-1))];
    private static readonly ProducerSnapshotEntry[] FileEntries = [new(7, 1, 2, new Offset(2), 0, 5, 0, new Offset(-1))];
    private static readonly Guid Topic = new("00000000-0000-4000-8000-00000000abcd");
    private static readonly TopicIdPartition First = new(Topic, 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-recovery-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(LogStoreOptions.ManyLogFiles, false)]
    [InlineData(LogStoreOptions.ManyLogFiles, true)]
    [InlineData(16, false)]
    [Trait("long", "sizes")]
    public async Task Many_logs_are_opened_and_indexed_at_once_and_have_all_their_records(int openLogFiles, bool meetsAtReads)
    {
        const int partitions = 200;
        await CrashAsync(partitions, checkpointed: 3, later: 2, valueBytes: 5000);

        var files = new MeetingFiles(meetsAtReads);
        await using var store = Open(files, new LogStoreOptions { DataDir = _folder, OpenLogFiles = openLogFiles });
        Assert.True(files.HaveMet);
        for (var p = 0; p < partitions; p++)
        {
            Assert.Equal(
                Enumerable.Range(0, 5).Select(i => ((long)i, TimeOf(p, i))),
                store.Find(new TopicIdPartition(Topic, p))!.ReadAll(Offset.Zero).Select(batch => (batch.Header.BaseOffset.Value, batch.Header.MaxTimestamp)));
        }
    }

    /// <summary>With 60 batches the index has no file yet, and the checkpoint has samples of it.</summary>
    [Theory]
    [InlineData(60)]
    [InlineData(200)]
    [Trait("long", "sizes")]
    public async Task The_headers_of_large_batches_are_not_read_again_long_after_their_checkpoint(int checkpointed)
    {
        await CrashAsync(partitions: 1, checkpointed, later: 1, valueBytes: 64 << 10);

        var files = new CountingFiles();
        await using var store = Open(files, new LogStoreOptions { DataDir = _folder, Threads = false });
        Assert.InRange(files.LogReads, 0, 10);
        AssertEachIsFound(store.Find(First)!, batches: checkpointed + 1);
    }

    [Fact]
    public async Task Samples_of_an_index_outlast_a_process_that_never_loads_it()
    {
        await CrashAsync(partitions: 1, checkpointed: 60, later: 0, valueBytes: 64 << 10);
        var (files, options) = (new CountingFiles(), new LogStoreOptions { DataDir = _folder, Threads = false });
        await Open(OsFiles.Instance, options).DisposeAsync();

        await using var store = Open(files, options);
        Assert.Equal(TimeOf(0, 59), store.Find(First)!.ReadAll(new Offset(59)).Single().Header.MaxTimestamp);
        Assert.InRange(files.LogReads, 1, 20);
        AssertEachIsFound(store.Find(First)!, batches: 60);
    }

    [Fact]
    public async Task The_greatest_timestamp_is_found_between_samples_also_after_a_truncation()
    {
        var (files, options) = (new CountingFiles(), new LogStoreOptions { DataDir = _folder, Threads = false });
        await using (var crashed = Open(OsFiles.Instance, options))
        {
            Checkpoint(crashed, await crashed.CreateAsync(First, "orders", LogConfig.Default), batches: 60, timeOf: i => i is 5 or 30 ? 1000 + i : i);
        }

        var recovered = Open(files, options);
        Assert.Equal(59, recovered.Find(First)!.ReadAll(new Offset(59)).Single().Header.MaxTimestamp);
        Assert.InRange(files.LogReads, 1, 20);
        Assert.Equal(new Offset(30), recovered.Find(First)!.FindMaxTimestamp(new Offset(60))?.Offset);
        // The stop writes the samples to the index files.
        await recovered.CloseCleanlyAsync(TestContext.Current.CancellationToken);

        await using var store = Open(OsFiles.Instance, options);
        await store.Find(First)!.TruncateAsync(new Offset(20));
        Assert.Equal(new Offset(5), store.Find(First)!.FindMaxTimestamp(new Offset(20))?.Offset);
        Assert.Equal(new Offset(5), store.Find(First)!.FindByTimestamp(1000, new Offset(20))?.Offset);
    }

    /// <summary>The entry's offset, or its position, is too low.</summary>
    [Theory]
    [InlineData(8)]
    [InlineData(4)]
    [Trait("long", "sizes")]
    public async Task Samples_do_not_hide_that_the_last_entry_of_an_index_file_is_wrong(int fromEnd)
    {
        var options = new LogStoreOptions { DataDir = _folder, Threads = false };
        await using (var crashed = Open(OsFiles.Instance, options))
        {
            // An entry for every third batch, so that the wrong one still follows the one before it.
            var log = await crashed.CreateAsync(First, "orders", LogConfig.Default with { IndexIntervalBytes = 150 << 10 });
            Checkpoint(crashed, log, batches: 210);
            Checkpoint(crashed, log, batches: 20);
        }

        var path = Directory.GetFiles(_folder, "*.index", SearchOption.AllDirectories).Single();
        var index = await File.ReadAllBytesAsync(path, TestContext.Current.CancellationToken);
        BinaryPrimitives.WriteInt32BigEndian(index.AsSpan(^fromEnd), BinaryPrimitives.ReadInt32BigEndian(index.AsSpan(^fromEnd)) - (fromEnd / 4));
        await File.WriteAllBytesAsync(path, index, TestContext.Current.CancellationToken);

        await using var store = Open(OsFiles.Instance, options);
        AssertEachIsFound(store.Find(First)!, batches: 230);
    }

    [Fact]
    public async Task A_checkpoint_has_a_limit_on_samples_and_keeps_those_of_busy_logs()
    {
        await using var store = Open(OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, IndexSampleIntervalBytes = 1, IndexSamples = 20 });
        var logs = await store.CreateAsync("orders", [First, new TopicIdPartition(Topic, 1)], LogConfig.Default);
        foreach (var busy in new[] { 0, 1, 0 })
        {
            Checkpoint(store, logs[busy], batches: 20);

            var lines = StoreCheckpoint.Read(OsFiles.Instance, _folder).Logs;
            Assert.Equal(Enumerable.Range(1, 16).Select(i => (i, TimeOf(busy, i))), lines.Values.SelectMany(line => line.Samples).Select(s => (s.Batch.LastOffset, s.Greatest.TimestampMs)));
        }
    }

    [Fact]
    public async Task A_start_reads_the_headers_that_partitions_will_restore_their_producers_from()
    {
        await CrashAsync(partitions: 1, checkpointed: 200, later: 0, valueBytes: 64 << 10, snapshotAt: 150);

        var files = new CountingFiles();
        await using var store = Open(files, new LogStoreOptions { DataDir = _folder });

        Assert.InRange(files.LogReads, 50, 60);
        Assert.Equal(Enumerable.Range(150, 50), store.Find(First)!.RecoverProducers().Batches.Select(batch => (int)batch.BaseOffset.Value));
    }

    [Fact]
    public async Task A_start_also_reads_the_headers_of_the_batches_that_it_has_confirmed()
    {
        await CrashAsync(partitions: 1, checkpointed: 1, later: 50, valueBytes: 64 << 10);

        var files = new CountingFiles();
        await using var store = Open(files, new LogStoreOptions { DataDir = _folder });

        Assert.InRange(files.LogReads, 50, 60);
        Assert.Equal(Enumerable.Range(0, 51), store.Find(First)!.RecoverProducers().Batches.Select(batch => (int)batch.BaseOffset.Value));
    }

    /// <summary>The second snapshot ends within an entry.</summary>
    [Theory]
    [InlineData(EncodedInlineEntries, true)]
    [InlineData("DgIEBggKDAEAAAoK", false)]
    public async Task A_start_reads_no_headers_that_an_inline_snapshot_covers(string entries, bool isWhole)
    {
        await CrashAsync(partitions: 1, checkpointed: 200, later: 0, valueBytes: 64 << 10, snapshotAt: 150);
        AddInlineSnapshot(offset: 200, entries);

        var files = new CountingFiles();
        await using var store = Open(files, new LogStoreOptions { DataDir = _folder });

        Assert.InRange(files.LogReads, 0, 10);
        var found = store.Find(First)!.RecoverProducers();
        Assert.Equal(isWhole ? 200 : 150, found.Offset.Value);
        Assert.Equal(isWhole ? InlineEntries : FileEntries, found.Snapshot);
    }

    [Theory]
    [InlineData(149, false)]
    [InlineData(150, false)]
    [InlineData(151, true)]
    public async Task A_partition_opens_no_snapshot_file_that_is_older_than_its_inline_snapshot(int inlineAt, bool takesInline)
    {
        await CrashAsync(partitions: 1, checkpointed: 200, later: 0, valueBytes: 10, snapshotAt: 150);
        AddInlineSnapshot(inlineAt, EncodedInlineEntries);
        var (files, opensFile) = (new WatchedFiles(), false);
        await using var store = Open(files, new LogStoreOptions { DataDir = _folder, Threads = false });
        files.Before = (_, path) => opensFile |= path.EndsWith(".snapshot", StringComparison.Ordinal);

        var found = store.Find(First)!.RecoverProducers();

        Assert.Equal((Math.Max(inlineAt, 150), takesInline, !takesInline), (found.Offset.Value, found.IsInline, opensFile));
        Assert.Equal(takesInline ? InlineEntries : FileEntries, found.Snapshot);
    }

    private static void Checkpoint(LogStore store, IPartitionLog log, int batches, Func<int, long>? timeOf = null)
    {
        for (var i = 0; i < batches; i++)
        {
            log.Append(TestBatches.Batch(1, timeOf?.Invoke(i) ?? TimeOf(log.Id.Partition, (int)log.EndOffset.Value), 64 << 10), new LeaderEpoch(1));
        }

        store.FlushOnce();
        store.CheckpointOnce();
    }

    private static void AssertEachIsFound(IPartitionLog log, int batches)
    {
        Assert.Equal(new Offset(batches), log.EndOffset);
        Assert.Single(log.ReadAll(new Offset(batches - 1)));
        Assert.All(Enumerable.Range(0, batches), i =>
        {
            Assert.Equal(new Offset(i), log.FindByTimestamp(TimeOf(0, i), log.EndOffset)?.Offset);
            Assert.Equal(TimeOf(0, i), log.ReadAll(new Offset(i))[0].Header.MaxTimestamp);
        });
    }

    private static long TimeOf(int partition, int batch) => (1000L * partition) + batch;

    private static LogStore Open(IFiles files, LogStoreOptions options) => LogStore.Open(files, options with { MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);

    private void AddInlineSnapshot(int offset, string entries)
    {
        var path = Path.Combine(_folder, StoreCheckpoint.FileName);
        var text = string.Join('\n', File.ReadLines(path).SkipLast(1)) + $"\nproducers {Topic:N} 0 {offset} {entries}\n";
        File.WriteAllText(path, $"{text}{Crc32C.Compute(Encoding.UTF8.GetBytes(text)):x8}\n");
    }

    // The later batches are in the segments too, where the start has to confirm them.
    private async Task CrashAsync(int partitions, int checkpointed, int later, int valueBytes, int snapshotAt = -1)
    {
        await using var store = Open(OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false });
        var logs = await store.CreateAsync("orders", [.. Enumerable.Range(0, partitions).Select(p => new TopicIdPartition(Topic, p))], LogConfig.Default);
        for (var i = 0; i < checkpointed + later; i++)
        {
            foreach (var log in logs)
            {
                if (i == snapshotAt)
                {
                    log.TakeProducerSnapshot(log.EndOffset, FileEntries);
                }

                log.Append(TestBatches.Batch(1, TimeOf(log.Id.Partition, i), valueBytes), new LeaderEpoch(1));
            }

            store.FlushOnce();
            store.SettleOnce();
            if (i == checkpointed - 1)
            {
                store.CheckpointOnce();
            }
        }
    }

    /// <summary>The first thread that opens a log file, or reads headers from one, waits for a second one.</summary>
    private sealed class MeetingFiles(bool meetsAtReads) : ForwardedFiles
    {
        private readonly TaskCompletionSource _second = new();
        private int _came;

        public bool HaveMet { get; private set; }

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            if (!path.EndsWith(".log", StringComparison.Ordinal))
            {
                return base.Open(path, mode, hint);
            }

            if (meetsAtReads)
            {
                return new ReadFile(base.Open(path, mode, hint), Meet);
            }

            Meet();
            return base.Open(path, mode, hint);
        }

        private void Meet()
        {
            switch (Interlocked.Increment(ref _came))
            {
                case 1:
                    HaveMet = _second.Task.Wait(TimeSpan.FromSeconds(20));
                    break;
                case 2:
                    _second.SetResult();
                    break;
                default:
                    break;
            }
        }
    }

    private sealed class CountingFiles : ForwardedFiles
    {
        public int LogReads { get; private set; }

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) =>
            path.EndsWith(".log", StringComparison.Ordinal) ? new ReadFile(base.Open(path, mode, hint), () => LogReads++) : base.Open(path, mode, hint);
    }

    private sealed class ReadFile(IFile file, Action beforeRead) : ForwardedFile(file)
    {
        public override int Read(Span<byte> destination, long position)
        {
            beforeRead();
            return base.Read(destination, position);
        }
    }
}
