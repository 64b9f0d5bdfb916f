using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>The journal's writer, its flusher and the settler beside each other and beside writers of partitions.</summary>
public sealed class JournalThreadsTests : IDisposable
{
    private static readonly LeaderEpoch Epoch = new(1);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Records_that_a_listener_hears_of_are_in_the_log_although_it_takes_no_lock()
    {
        const int Logs = 2, Appends = 40_000;
        await using var store = Open(OsFiles.Instance, SyncMode.None, threads: true);
        var listeners = new List<Listener>();
        var writers = new List<Task>();
        for (var i = 0; i < Logs; i++)
        {
            var log = await store.CreateAsync(IdOf(i), $"orders{i}", LogConfig.Default);
            var listener = new Listener(log);
            log.Listener = listener;
            listeners.Add(listener);
            writers.Add(Task.Factory.StartNew(() => AppendMany(store, log), TaskCreationOptions.LongRunning));
        }

        await Task.WhenAll(writers);
        foreach (var listener in listeners)
        {
            await listener.Reached.Task.WaitAsync(TimeSpan.FromMinutes(1));
            Assert.Equal(0, listener.ToldTooEarly);
        }

        static void AppendMany(LogStore store, IPartitionLog log)
        {
            var batch = TestBatches.Batch(1);
            for (var n = 0; n < Appends; n++)
            {
                store.WaitForRoomAsync(CancellationToken.None).AsTask().GetAwaiter().GetResult();
                Assert.Equal(LogFault.None, log.Append(batch, Epoch).Fault);
            }
        }
    }

    [Fact]
    public async Task A_journal_file_is_neither_closed_nor_used_again_while_it_is_flushed()
    {
        var flushes = 0;
        var entered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var leave = new ManualResetEventSlim();
        var files = new HeldFlushes(path =>
        {
            if (path.EndsWith(".journal", StringComparison.Ordinal) && Interlocked.Increment(ref flushes) == 1)
            {
                entered.SetResult();
                leave.Wait();
            }
        });
        await using var store = Open(files, SyncMode.Interval, threads: false);
        var log = await store.CreateAsync(IdOf(1), "orders", LogConfig.Default);
        for (var i = 0; i < 8; i++)
        {
            log.Append(TestBatches.Batch(1, valueBytes: 5000), Epoch);
            store.FlushOnce();
        }

        var flush = Task.Factory.StartNew(store.Journal.SyncWritten, TaskCreationOptions.LongRunning);
        await entered.Task.WaitAsync(TimeSpan.FromMinutes(1));
        // All of the journal's files but the last are covered now, and most of them are more than it keeps.
        store.CheckpointOnce();
        leave.Set();
        await flush;
        Assert.Null(store.Failure);

        // The next checkpoint lets go of the files that were being flushed.
        store.CheckpointOnce();
        Assert.InRange(Directory.GetFiles(Path.Combine(_folder, "journal")).Length, 1, 3);
    }

    [Fact]
    public async Task Records_on_their_way_to_the_disk_when_their_log_is_fenced_are_there_after_a_restart()
    {
        var files = new InterruptedFiles();
        var store = Open(files, SyncMode.Commit, threads: false);
        var log = (PartitionLog)await store.CreateAsync(IdOf(1), "orders", LogConfig.Default);
        log.Append(TestBatches.Batch(1, fill: 1), Epoch);
        files.WhenOpened(".journal", () =>
        {
            log.Append(TestBatches.Batch(1, fill: 2), Epoch);
            log.Fence("A read found damage.");
        });
        store.FlushOnce();
        // Covers the first record and not the second, which is in the next round.
        store.CheckpointOnce();
        store.FlushOnce();
        var written = log.ReadAll(Offset.Zero);
        Assert.Equal(2, written.Count);
        await store.DisposeAsync();

        store = Open(OsFiles.Instance, SyncMode.Commit, threads: false);
        var found = store.Find(IdOf(1))!;
        Assert.Null(found.FenceReason);
        Assert.Equal(written.Select(b => b.Bytes), found.ReadAll(Offset.Zero).Select(b => b.Bytes));
        await store.DisposeAsync();
    }

    [Fact]
    public async Task Records_of_a_log_that_found_no_handle_are_there_after_a_crash_although_others_were_queued_before_it()
    {
        var files = new InterruptedFiles();
        var store = Open(files, SyncMode.Commit, threads: false);
        var orders = await store.CreateAsync(IdOf(1), "orders", LogConfig.Default);
        var payments = await store.CreateAsync(IdOf(2), "payments", LogConfig.Default);
        orders.Append(TestBatches.Batch(1), Epoch);
        payments.Append(TestBatches.Batch(1), Epoch);
        store.FlushOnce();
        orders.Append(TestBatches.Batch(1), Epoch);
        // The settler has opened the file of orders, and needs another for payments.
        files.WhenOpened(".log", () => files.WhenOpened(".log", () =>
        {
            store.FlushOnce();
            throw new TooManyOpenFilesException("No handle is left for a moment.");
        }));
        store.CheckpointOnce();
        await store.DisposeAsync();

        store = Open(OsFiles.Instance, SyncMode.Commit, threads: false);
        Assert.Equal((new Offset(2), new Offset(1)), (store.Find(IdOf(1))!.EndOffset, store.Find(IdOf(2))!.EndOffset));
        Assert.Single(store.Find(IdOf(2))!.ReadAll(Offset.Zero));
        await store.DisposeAsync();
    }

    [Fact]
    public async Task The_writer_is_woken_once_however_many_rounds_it_found_without_waiting()
    {
        await using var store = Open(OsFiles.Instance, SyncMode.None, threads: false);
        var log = await store.CreateAsync(IdOf(1), "orders", LogConfig.Default);
        for (var round = 0; round < 10; round++)
        {
            log.Append(TestBatches.Batch(1), Epoch);
            Assert.True(store.FlushOnce());
        }

        Assert.True(store.Journal.WaitForWork(0));
        Assert.False(store.Journal.WaitForWork(0));
    }

    [Fact]
    public async Task A_group_of_appends_wakes_the_writer_at_its_end_and_delays_no_other_thread()
    {
        await using var store = Open(OsFiles.Instance, SyncMode.None, threads: false);
        var log = await store.CreateAsync(IdOf(1), "orders", LogConfig.Default);
        store.Journal.WaitForWork(0);
        using (AppendGroup.Begin())
        {
            log.Append(TestBatches.Batch(1), Epoch);
            Assert.False(store.Journal.WaitForWork(0));

            var other = new Thread(() => log.Append(TestBatches.Batch(1), Epoch));
            other.Start();
            other.Join();
            Assert.True(store.Journal.WaitForWork(0));
            Assert.True(store.FlushOnce());

            log.Append(TestBatches.Batch(1), Epoch);
            Assert.False(store.Journal.WaitForWork(0));
        }

        Assert.True(store.Journal.WaitForWork(0));
        Assert.True(store.FlushOnce());
        Assert.Equal(new Offset(3), log.FlushedOffset);
        log.Append(TestBatches.Batch(1), Epoch);
        Assert.True(store.Journal.WaitForWork(0));
    }

    private static TopicIdPartition IdOf(int i) => new(new Guid(i, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);

    private LogStore Open(IFiles files, SyncMode sync, bool threads) => LogStore.Open(
        files, new LogStoreOptions { DataDir = _folder, Threads = threads, MinFreeBytes = 0, Sync = sync, JournalFileBytes = threads ? 16 << 20 : 8192, JournalBytes = threads ? 64 << 20 : 16384 },
        _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);

    private sealed class Listener(IPartitionLog log) : ILogListener
    {
        public TaskCompletionSource Reached { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int ToldTooEarly { get; private set; }

        public void OnFlushed(Offset flushed)
        {
            ToldTooEarly += log.EndOffset < flushed ? 1 : 0;
            if (flushed.Value == 40_000)
            {
                Reached.SetResult();
            }
        }

        public void OnFenced(string reason) => Reached.TrySetException(new IOException(reason));

        public void OnStartOffsetAdvanced(Offset startOffset)
        {
        }
    }
}
