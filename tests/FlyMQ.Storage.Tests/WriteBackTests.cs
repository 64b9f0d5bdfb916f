using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.Storage.Segments;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Segments go to the disk while they are written. If all of them waited for the checkpoint, the journal's flushes would wait behind them.</summary>
public sealed class WriteBackTests : IDisposable
{
    private const int Page = 4096;
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_checkpoint_finds_little_of_a_segment_that_is_not_on_its_way_to_the_disk()
    {
        var files = new WatchedWriteBack();
        var store = LogStore.Open(
            files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < 400; i++)
        {
            log.Append(TestBatches.Batch(1, valueBytes: 10_000), new LeaderEpoch(1));
            if (i % 3 == 0)
            {
                store.FlushOnce();
                store.SettleOnce();
            }
        }

        store.FlushOnce();
        store.SettleOnce();

        // One range after the other, in whole pages: no page is written twice.
        Assert.All(files.Started, range => Assert.True(range.Position % Page == 0 && range.Length % Page == 0 && range.Length >= 64 << 10));
        Assert.Equal(files.Started.Select(r => r.Position), files.Started.Select(r => r.Length).Aggregate(new List<long> { 0 }, (ends, length) => [.. ends, ends[^1] + length]).SkipLast(1));
        Assert.InRange(log.SizeInBytes - files.Started.Sum(r => r.Length), 0, 64 << 10);
        await store.DisposeAsync();
    }

    [Fact]
    public async Task The_settler_waits_for_the_disk_before_it_sends_more_than_the_limit()
    {
        const int Limit = 2 << 20;
        var files = new WatchedWriteBack();
        await using var store = Open(files);
        store.LogFiles.WriteBack.LimitBytes = () => Limit;
        await AppendAsync(store, batches: 500);
        store.SettleOnce();
        Assert.InRange(files.MaxUnderWay, 1, Limit + (1 << 20));
        Assert.InRange(files.UnderWay, 1, Limit);
        Assert.Null(store.Failure);
    }

    /// <summary>An acknowledgement waits behind all that is on its way to the disk.</summary>
    [Fact]
    public async Task A_piece_that_is_larger_than_the_limit_goes_to_the_disk_in_steps()
    {
        var files = new WatchedWriteBack();
        await using var store = Open(files);
        store.LogFiles.WriteBack.LimitBytes = () => WriteBackWindow.CalmBytes;
        var log = await AppendAsync(store, batches: 500);
        store.SettleOnce();
        Assert.InRange(files.MaxUnderWay, 1, 2 * WriteBackWindow.CalmBytes);
        Assert.InRange(log.SizeInBytes - files.Started.Sum(r => r.Length), 0, 64 << 10);
    }

    [Fact]
    public async Task An_error_that_the_settler_hears_of_is_not_lost_to_the_checkpoint()
    {
        // Linux reports it once: the flushes that follow succeed.
        var files = new WatchedWriteBack { FailsNext = true };
        await using var store = Open(files);
        store.LogFiles.WriteBack.LimitBytes = () => 0;
        var before = Checkpoint();
        await AppendAsync(store, batches: 200);
        store.SettleOnce();
        store.CheckpointOnce();
        Assert.Contains("input/output error", store.Failure, StringComparison.Ordinal);
        Assert.Equal(before, Checkpoint());
    }

    /// <summary>The settler took it for a full disk and went on. Later it dropped the pages from the cache, and acknowledged records could not be read.</summary>
    [Fact]
    public async Task A_disk_that_had_no_blocks_for_written_pages_fails_the_store_at_once()
    {
        var files = new WatchedWriteBack { FailsNext = true, FailsAsFull = true };
        await using var store = Open(files);
        store.LogFiles.WriteBack.LimitBytes = () => 0;
        store.Load.NoteBusy();
        var log = await AppendAsync(store, batches: 20);
        store.SettleOnce();
        Assert.Contains("no space", store.Failure, StringComparison.Ordinal);
        Assert.Equal(0, files.Dropped);
        Assert.Equal(20, log.ReadAll(Offset.Zero).Count);
    }

    /// <summary>Each start ended at the first such file, so a thousand files needed a thousand starts.</summary>
    [Fact]
    public async Task An_error_that_the_process_before_never_heard_of_does_not_end_the_start()
    {
        await using (var crashed = Open(OsFiles.Instance))
        {
            await AppendAsync(crashed, batches: 3);
            crashed.CheckpointOnce();
            crashed.Find(Orders)!.Append(TestBatches.Batch(1, valueBytes: 10_000, fill: 7), new LeaderEpoch(1));
            crashed.FlushOnce();
            crashed.SettleOnce();
        }

        var files = new WatchedWriteBack { FailsNext = true, FailsAsFull = true };
        await using var store = Open(files);
        Assert.Equal((null, false), (store.Failure, files.FailsNext));
        Assert.Equal(7, Assert.Single(store.Find(Orders)!.ReadAll(new Offset(3))).Bytes[5000]);
    }

    /// <param name="error">A container's filter may forbid the call.</param>
    /// <param name="refusedFlags">gVisor has no wait without a second one (flag 1). WSL1 has no such call at all.</param>
    [Theory, InlineData(RefusedSystemCalls.NotImplemented, 1u), InlineData(RefusedSystemCalls.NotImplemented, null), InlineData(RefusedSystemCalls.NotPermitted, null)]
    public void The_settler_goes_on_where_the_system_cannot_wait_for_writes(int error, uint? refusedFlags) => RefusedSystemCalls.SyncFileRangeFails(error, refusedFlags, () =>
    {
        var store = Open(new WatchedWriteBack(), flushedTogether: 1);
        store.LogFiles.WriteBack.LimitBytes = () => 0;
        var log = AppendAsync(store, batches: 200).GetAwaiter().GetResult();
        store.SettleOnce();
        store.CheckpointOnce();
        Assert.Null(store.Failure);
        Assert.Equal(log.EndOffset, log.TailStartOffset);
        store.DisposeAsync().AsTask().GetAwaiter().GetResult();
        store = Open(OsFiles.Instance);
        Assert.Equal(200, store.Find(Orders)!.ReadAll(Offset.Zero).Count);
        store.DisposeAsync().AsTask().GetAwaiter().GetResult();
    });

    [Fact]
    [Trait("needs", "linux")]
    public void Pages_that_the_disk_has_no_place_for_are_not_taken_for_written() => RefusedSystemCalls.SyncFileRangeFails(RefusedSystemCalls.NeedsCleaning, flags: 2, () =>
    {
        // ext4 tells only the one who starts the write, and forgets the pages.
        var store = Open(OsFiles.Instance);
        var before = Checkpoint();
        AppendAsync(store, batches: 200).GetAwaiter().GetResult();
        store.SettleOnce();
        store.CheckpointOnce();
        Assert.Contains("sync_file_range", store.Failure, StringComparison.Ordinal);
        Assert.Equal(before, Checkpoint());
        store.DisposeAsync().AsTask().GetAwaiter().GetResult();
    });

    /// <param name="flushedTogether">From so many files on a checkpoint flushes the whole file system.</param>
    [Theory, InlineData(1), InlineData(16)]
    public async Task A_write_that_fails_for_the_settler_during_a_flush_is_not_lost_to_the_checkpoint(int flushedTogether)
    {
        var files = new WatchedWriteBack();
        await using var store = Open(files, flushedTogether);
        var log = await AppendAsync(store, batches: 3);
        var before = Checkpoint();
        Assert.True(store.BeginCheckpointOnce());
        files.WhileSyncing = () =>
        {
            files.WhileSyncing = null;
            files.HasNoPlace = true;
            log.Append(TestBatches.Batch(1, valueBytes: 100_000), new LeaderEpoch(1));
            store.FlushOnce();
            store.SettleOnce();
        };
        store.FlushCheckpointOnce();
        store.EndCheckpointOnce();
        Assert.False(files.HasNoPlace);
        Assert.NotNull(store.Failure);
        Assert.Equal(before, Checkpoint());
    }

    [Fact]
    public async Task A_flush_of_the_whole_file_system_hides_no_pages_that_the_disk_has_no_place_for()
    {
        var files = new WatchedWriteBack();
        await using var store = Open(files, flushedTogether: 1);
        await AppendAsync(store, batches: 3);
        store.SettleOnce();
        var before = Checkpoint();
        files.HasNoPlace = true;
        store.CheckpointOnce();
        Assert.Contains("structure needs cleaning", store.Failure, StringComparison.Ordinal);
        Assert.Equal(before, Checkpoint());
    }

    /// <param name="isOwn">The error is of a log file; false when it is of another program's file.</param>
    [Theory, InlineData(false), InlineData(true)]
    public async Task An_error_of_another_programs_file_does_not_stop_the_store(bool isOwn)
    {
        // Linux reports both to whoever flushes the file system.
        var files = new WatchedWriteBack { SyncFails = true, FlushFails = isOwn };
        await using var store = Open(files, flushedTogether: 1);
        var before = Checkpoint();
        await AppendAsync(store, batches: 3);
        store.CheckpointOnce();
        Assert.Equal(isOwn, store.Failure is not null);
        Assert.Equal(isOwn, before.AsSpan().SequenceEqual(Checkpoint()));
        Assert.True(isOwn || files.Flushed.Exists(path => path.EndsWith(".log", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Records_that_are_settled_while_the_file_system_is_flushed_are_flushed_by_the_next_checkpoint()
    {
        var files = new WatchedWriteBack();
        await using var store = Open(files, flushedTogether: 1);
        var log = await AppendAsync(store, batches: 3);
        Assert.True(store.BeginCheckpointOnce());
        files.WhileSyncing = () =>
        {
            files.WhileSyncing = null;
            log.Append(TestBatches.Batch(1), new LeaderEpoch(1));
            store.FlushOnce();
            store.SettleOnce();
        };
        store.FlushCheckpointOnce();
        store.EndCheckpointOnce();
        Assert.Null(files.WhileSyncing);
        Assert.Equal(1, files.Confirmed);
        store.CheckpointOnce();
        Assert.Equal(2, files.Confirmed);
        store.CheckpointOnce();
        Assert.Equal(2, files.Confirmed);
    }

    private byte[] Checkpoint() => File.ReadAllBytes(Path.Combine(_folder, "log-checkpoint"));

    private async Task<IPartitionLog> AppendAsync(LogStore store, int batches)
    {
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < batches; i++)
        {
            log.Append(TestBatches.Batch(1, valueBytes: 10_000), new LeaderEpoch(1));
        }

        store.FlushOnce();
        return log;
    }

    private LogStore Open(IFiles files, int flushedTogether = 16) => LogStore.Open(
        files, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0, FlushedTogether = flushedTogether }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);

    private sealed class WatchedWriteBack : ForwardedFiles
    {
        public long UnderWay { get; private set; }

        public long MaxUnderWay { get; private set; }

        public int Confirmed { get; private set; }

        public int Dropped { get; private set; }

        /// <summary>A write of a log file has failed. The next one who waits for the file or flushes it gets the error.</summary>
        public bool FailsNext { get; set; }

        /// <summary>That error is ENOSPC, as of a thin device without blocks.</summary>
        public bool FailsAsFull { get; init; }

        /// <summary>The disk has no blocks for new pages. The one who starts to write them gets the error, and they are forgotten.</summary>
        public bool HasNoPlace { get; set; }

        /// <summary>Something on the file system could not be written.</summary>
        public bool SyncFails { get; set; }

        /// <summary>It was a log file.</summary>
        public bool FlushFails { get; set; }

        public List<string> Flushed { get; } = [];

        public Action? WhileSyncing { get; set; }

        public override void SyncAll(string path)
        {
            WhileSyncing?.Invoke();
            // This caller does not get the error.
            HasNoPlace = false;
            base.SyncAll(path);
            if (SyncFails)
            {
                throw new IOException("syncfs: input/output error");
            }
        }

        public List<(long Position, long Length)> Started { get; } = [];

        public override IFile Open(string path, FileOpenMode mode, FileAccessHint hint = FileAccessHint.Buffered) => new WatchedFile(this, path, base.Open(path, mode, hint));

        private sealed class WatchedFile(WatchedWriteBack files, string path, IFile file) : ForwardedFile(file)
        {
            public override void Flush()
            {
                if (path.EndsWith(".log", StringComparison.Ordinal))
                {
                    files.WhileSyncing?.Invoke();
                    TellError();
                    if (files.FlushFails)
                    {
                        throw new IOException("fdatasync: input/output error");
                    }
                }

                base.Flush();
                files.Flushed.Add(path);
            }

            public override void StartWriteBack(long position, long length)
            {
                if (files.HasNoPlace)
                {
                    files.HasNoPlace = false;
                    throw new IOException("sync_file_range: structure needs cleaning");
                }

                files.Started.Add((position, length));
                files.UnderWay += length;
                files.MaxUnderWay = Math.Max(files.MaxUnderWay, files.UnderWay);
                base.StartWriteBack(position, length);
            }

            public override void AwaitWriteBack(long position, long length)
            {
                base.AwaitWriteBack(position, length);
                files.UnderWay -= length;
                TellError();
            }

            public override void DropFromCache(long position, long length) => files.Dropped++;

            public override void ConfirmSync(string synced)
            {
                base.ConfirmSync(synced);
                files.Confirmed++;
            }

            private void TellError()
            {
                if (files.FailsNext)
                {
                    files.FailsNext = false;
                    throw files.FailsAsFull ? new StorageFullException("no space") : new IOException("input/output error");
                }
            }
        }
    }
}
