using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>
/// What the disk and the kernel have to do for a load, counted and never timed. Every flush makes the journal's rounds wait, and with them the producers, so the number of partitions must not count.
/// </summary>
public sealed class DiskWorkTests : IDisposable
{
    private const int Batches = 2000, BatchBytes = 16 << 10, Rounds = 100;

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(1)]
    [InlineData(100)]
    [InlineData(1000)]
    [Trait("long", "sizes")]
    public async Task The_number_of_partitions_adds_no_flush_and_hardly_a_byte(int partitions)
    {
        var files = new CountedFiles();
        var store = LogStore.Open(
            files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        var topic = new Guid("00000000-0000-4000-8000-00000000abcd");
        var logs = await store.CreateAsync("orders", [.. Enumerable.Range(0, partitions).Select(p => new TopicIdPartition(topic, p))], LogConfig.Default);
        // The first checkpoint has new files and their names to bring to disk.
        Load(store, logs);
        files.Reset();
        Load(store, logs);

        // One flush for each round of the journal, and some for the checkpoint.
        Assert.InRange(files.Flushes, Rounds, Rounds + 8);
        // A log's piece is written, and sent to the disk by the settler. The checkpoint sends what is left, and has all of it confirmed.
        Assert.InRange(files.Calls, Rounds, (2 * Rounds) + (4 * partitions));
        // Once into the journal and once into a segment.
        Assert.InRange(files.Bytes, 2L * Batches * BatchBytes, 2.05 * Batches * BatchBytes);
        await store.DisposeAsync();
    }

    /// <summary>A direct piece has up to 8 MiB. It takes a write for each MiB that it begins, and one for the part of a page at each end. Pieces of 1,000 partitions take one write through the cache.</summary>
    [Theory]
    [InlineData(1, 44, true)]
    [InlineData(100, 300, true)]
    [InlineData(1000, 1000, false)]
    [Trait("long", "sizes")]
    public async Task A_busy_store_makes_few_writes_and_hands_each_byte_to_the_kernel_twice(int partitions, int segmentWrites, bool isDirect)
    {
        ThreadCounters.SkipUnlessCountedIn(_folder);
        await using var store = LogStore.Open(
            OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, new FakeTimeProvider(), NullLogger.Instance);
        var logs = await store.CreateAsync("orders", [.. Enumerable.Range(0, partitions).Select(p => new TopicIdPartition(Guid.AllBitsSet, p))], LogConfig.Default);
        store.Load.NoteBusy();
        Load(store, logs);
        var (writes, bytes) = (ThreadCounters.Writes, ThreadCounters.BytesWritten);

        Load(store, logs);

        Assert.InRange(ThreadCounters.Writes - writes, Rounds + segmentWrites - 4, Rounds + segmentWrites + 8);
        Assert.InRange(ThreadCounters.BytesWritten - bytes, 2L * Batches * BatchBytes, 2.05 * Batches * BatchBytes);
        Assert.Equal(isDirect ? store.Metrics.SettledBytes : 0, store.Metrics.DirectBytes);
    }

    [Fact]
    public async Task Logs_that_are_created_together_take_two_flushes()
    {
        var files = new CountedFiles();
        await using var store = LogStore.Open(
            files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        TopicIdPartition[] ids = [.. Enumerable.Range(0, 2000).Select(p => new TopicIdPartition(new Guid("00000000-0000-4000-8000-00000000abcd"), p))];
        files.Reset();

        var logs = await store.CreateAsync("orders", ids, LogConfig.Default);

        Assert.Equal(2, files.Flushes);
        Assert.Equal(ids, logs.Select(log => log.Id));
    }

    [Fact]
    [Trait("long", "sizes")]
    public async Task A_start_after_a_crash_does_not_flush_each_log_that_it_has_written()
    {
        const int partitions = 100;
        var options = new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 };
        TopicIdPartition[] ids = [.. Enumerable.Range(0, partitions).Select(p => new TopicIdPartition(new Guid("00000000-0000-4000-8000-00000000abcd"), p))];
        await using (var crashed = LogStore.Open(OsFiles.Instance, options, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance))
        {
            var logs = await crashed.CreateAsync("orders", ids, LogConfig.Default);
            Load(crashed, logs);
            Load(crashed, logs, withCheckpoint: false);
        }

        var files = new CountedFiles();
        await using var store = LogStore.Open(files, options, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        Assert.InRange(files.Flushes, 1, 12);
        Assert.All(ids, id => Assert.Equal(Enumerable.Range(0, 2 * Batches / partitions), store.Find(id)!.ReadAll(Offset.Zero).Select(batch => (int)batch.Header.BaseOffset.Value)));
    }

    /// <summary>Producers are idempotent by default, so each log has a snapshot.</summary>
    [Fact]
    public async Task A_stop_and_the_next_checkpoint_do_not_flush_each_snapshot_of_producers()
    {
        var options = new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 };
        TopicIdPartition[] ids = [.. Enumerable.Range(0, 100).Select(p => new TopicIdPartition(new Guid("00000000-0000-4000-8000-00000000abcd"), p))];
        var files = new CountedFiles();
        var stopped = LogStore.Open(files, options, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        var logs = await stopped.CreateAsync("orders", ids, LogConfig.Default);
        Load(stopped, logs);
        Assert.All(logs, log => log.TakeProducerSnapshot(log.EndOffset, [ProducerOf(log.Id)]));
        files.Reset();
        await stopped.CloseCleanlyAsync(TestContext.Current.CancellationToken);
        Assert.InRange(files.Flushes, 1, 20);

        await using var store = LogStore.Open(files, options, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        files.Reset();
        store.CheckpointOnce();
        Assert.InRange(files.Flushes, 1, 8);
        Assert.All(ids, id => Assert.Equal([ProducerOf(id)], store.Find(id)!.RecoverProducers().Snapshot));

        files.Reset();
        store.CheckpointOnce();
        Assert.InRange(files.Calls, 1, 20);

        static ProducerSnapshotEntry ProducerOf(TopicIdPartition id) => new(id.Partition, 1, 2, new Offset(2), 0, 5, 0, new Offset(-1));
    }

    [Fact]
    public async Task A_checkpoint_does_not_flush_each_snapshot_of_one_busy_log()
    {
        var files = new CountedFiles();
        await using var store = LogStore.Open(files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        var log = await store.CreateAsync(new TopicIdPartition(Guid.NewGuid(), 0), "orders", LogConfig.Default);
        for (var i = 0; i < 50; i++)
        {
            log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
            log.TakeProducerSnapshot(log.EndOffset, [new(7, 1, i, new Offset(i), 0, 5, 0, new Offset(-1))]);
            store.FlushOnce();
            store.SettleOnce();
        }

        files.Reset();
        store.CheckpointOnce();

        Assert.InRange(files.Flushes, 1, 8);
        Assert.Equal(49, log.RecoverProducers().Snapshot.Single().LastSequence);
    }

    private static void Load(LogStore store, IReadOnlyList<IPartitionLog> logs, bool withCheckpoint = true)
    {
        for (var i = 0; i < Batches; i++)
        {
            logs[i % logs.Count].Append(TestBatches.Batch(1, valueBytes: BatchBytes), new LeaderEpoch(1));
            if (i % (Batches / Rounds) == 0)
            {
                store.FlushOnce();
            }
        }

        store.FlushOnce();
        store.SettleOnce();
        if (withCheckpoint)
        {
            store.CheckpointOnce();
        }
    }

    private sealed class CountedFiles : ForwardedFiles
    {
        public int Flushes { get; private set; }

        public int Calls { get; private set; }

        public double Bytes { get; private set; }

        public void Reset() => (Flushes, Calls, Bytes) = (0, 0, 0);

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered)
        {
            Calls++;
            return new CountedFile(this, base.Open(path, mode, hint), hint != FileAccessHint.Buffered);
        }

        public override void SyncFolder(string path)
        {
            (Calls, Flushes) = (Calls + 1, Flushes + 1);
            base.SyncFolder(path);
        }

        public override void SyncAll(string path)
        {
            (Calls, Flushes) = (Calls + 1, Flushes + 1);
            base.SyncAll(path);
        }

        private sealed class CountedFile(CountedFiles files, IFile file, bool flushes) : ForwardedFile(file)
        {
            public override void Write(ReadOnlySpan<byte> source, long position)
            {
                Count(source.Length);
                base.Write(source, position);
            }

            public override void Write(IReadOnlyList<ReadOnlyMemory<byte>> sources, long position)
            {
                Count(sources.Sum(s => (long)s.Length));
                base.Write(sources, position);
            }

            public override void StartWriteBack(long position, long length)
            {
                files.Calls++;
                base.StartWriteBack(position, length);
            }

            public override void Flush()
            {
                (files.Calls, files.Flushes) = (files.Calls + 1, files.Flushes + 1);
                base.Flush();
            }

            public override void ConfirmSync(string synced)
            {
                files.Calls++;
                base.ConfirmSync(synced);
            }

            private void Count(long bytes)
            {
                files.Calls++;
                files.Flushes += flushes ? 1 : 0;
                files.Bytes += bytes;
            }
        }
    }
}
