using FlyMQ.Base.Files;
using FlyMQ.Records;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;

namespace FlyMQ.Storage.Tests;

/// <summary>Producers, the settler and deletions beside a checkpoint whose files take long to flush.</summary>
public sealed class CheckpointThreadsTests : IDisposable
{
    private const int Mebi = 1 << 20, JournalBytes = 32 * Mebi, BatchBytes = 256 << 10;
    private static readonly LeaderEpoch Epoch = new(1);
    private static readonly TopicIdPartition Orders = new(new Guid(1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1), 0);

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;
    private readonly TaskCompletionSource _flushing = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly ManualResetEventSlim _goOn = new();

    public void Dispose()
    {
        _goOn.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Producers_go_on_while_a_checkpoint_is_flushed_and_all_records_are_there_afterwards()
    {
        var appended = 0;
        await using (var store = Open())
        {
            var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
            appended = await AppendUntilFlushingAsync(store, log);
            // More than the tails may hold: the settler has to make room.
            for (var i = 0; i < 8 * Mebi / BatchBytes; i++, appended++)
            {
                await AppendAsync(store, log, appended).WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
            }

            Assert.False(_goOn.IsSet);
            Assert.True(SpinWait.SpinUntil(() => log.FlushedOffset == log.EndOffset, TimeSpan.FromMinutes(1)));
            _goOn.Set();
        }

        await using var again = Open();
        var found = again.Find(Orders)!.ReadAll(Offset.Zero);
        Assert.Equal(Enumerable.Range(0, appended).Select(i => (byte)i), found.Select(b => b.Bytes[^10]));
    }

    [Fact]
    public async Task Producers_wait_when_the_journal_is_over_its_limit_and_go_on_after_the_flush()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        var appended = await AppendUntilFlushingAsync(store, log);
        Task next;
        do
        {
            Assert.True(++appended * BatchBytes < 4L * JournalBytes, "Nothing bounds the journal.");
            next = AppendAsync(store, log, appended);
        }
        while (SpinWait.SpinUntil(() => next.IsCompleted, TimeSpan.FromSeconds(1)));

        _goOn.Set();
        await next;
    }

    [Theory]
    [InlineData(5, 10_000, false)]
    [InlineData(10, 400, false)]
    [InlineData(10, 600, true)]
    [InlineData(18, 0, true)]
    public async Task A_checkpoint_begins_at_half_of_the_journal_or_at_a_quarter_after_half_a_second(int mebibytes, int milliseconds, bool begins)
    {
        var time = new FakeTimeProvider(DateTimeOffset.UnixEpoch);
        await using var store = Open(new HeldFlushes(path => _ = path.EndsWith(".log", StringComparison.Ordinal) && _flushing.TrySetResult()), time);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < mebibytes * Mebi / BatchBytes; i++)
        {
            await AppendAsync(store, log, i);
        }

        Assert.True(SpinWait.SpinUntil(() => log.FlushedOffset == log.EndOffset, TimeSpan.FromMinutes(1)));
        time.Advance(TimeSpan.FromMilliseconds(milliseconds));
        store.SettleSoon();

        Assert.Equal(begins, SpinWait.SpinUntil(() => _flushing.Task.IsCompleted, TimeSpan.FromSeconds(begins ? 60 : 1)));
    }

    [Fact]
    public async Task An_idle_settler_finds_new_records_without_being_woken()
    {
        var options = new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, IdleInterval = TimeSpan.FromHours(1) };
        await using var store = LogStore.Open(OsFiles.Instance, options, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < 3; i++)
        {
            // The settler's last turn ends meanwhile, with an empty queue.
            await Task.Delay(100, TestContext.Current.CancellationToken);
            log.Append(TestBatches.Batch(1), Epoch);
            Assert.True(SpinWait.SpinUntil(() => log.TailStartOffset == new Offset(i + 1), TimeSpan.FromMinutes(1)), "The settler sleeps on.");
        }
    }

    /// <summary>Nothing else wakes the settler here. By its own clock, these checkpoints would take it over three minutes.</summary>
    [Fact]
    public async Task A_journal_that_is_smaller_than_the_tails_wakes_the_settler()
    {
        var options = new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, JournalFileBytes = Mebi, JournalBytes = 2 * Mebi, SettleInterval = TimeSpan.FromSeconds(5) };
        await using var store = LogStore.Open(OsFiles.Instance, options, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        for (var i = 0; i <= 40; i++)
        {
            log.Append(TestBatches.Batch(1, valueBytes: 3 * BatchBytes, fill: (byte)i), Epoch);
            SpinWait.SpinUntil(() => patience.IsCancellationRequested || (log.FlushedOffset == log.EndOffset && store.JournalLoad.FileBytes <= Mebi));
        }

        Assert.False(patience.IsCancellationRequested);
        Assert.Equal(Enumerable.Range(0, 41).Select(i => (byte)i), log.ReadAll(Offset.Zero).Select(b => b.Bytes[^10]));
    }

    [Fact]
    public async Task A_deletion_leaves_the_files_alone_that_a_checkpoint_flushes()
    {
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        await AppendUntilFlushingAsync(store, log);
        var folder = Path.Combine(_folder, "topics", "orders-0");
        var deletion = store.DeleteAsync(Orders).AsTask();
        Assert.Null(store.Find(Orders));
        Assert.True(Directory.Exists(folder));
        _goOn.Set();
        await deletion;
        Assert.False(Directory.Exists(folder));
        Assert.Null(store.Failure);
    }

    /// <summary>One request deleted 80,000 partitions. Each deletion was followed by the next, nothing was settled, and all producers waited for seven seconds.</summary>
    [Fact]
    public async Task Producers_go_on_while_the_settler_is_never_out_of_other_work()
    {
        _goOn.Set();
        await using var store = Open();
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        using var done = new CancellationTokenSource();
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Work();
        try
        {
            for (var i = 0; i < 2 * JournalBytes / BatchBytes; i++)
            {
                await AppendAsync(store, log, i).WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
            }
        }
        finally
        {
            await done.CancelAsync();
            await ended.Task;
        }

        Assert.True(SpinWait.SpinUntil(() => log.FlushedOffset == log.EndOffset, TimeSpan.FromMinutes(1)));
        Assert.Equal(Enumerable.Range(0, 2 * JournalBytes / BatchBytes).Select(i => (byte)i), log.ReadAll(Offset.Zero).Select(b => b.Bytes[^10]));

        void Work()
        {
            if (done.IsCancellationRequested)
            {
                ended.SetResult();
            }
            else
            {
                _ = store.OnSettlerAsync(Work);
            }
        }
    }

    [Fact]
    public async Task A_checkpoint_that_finds_no_room_is_tried_again_after_a_while_and_not_at_once()
    {
        var time = new FakeTimeProvider();
        var tried = 0;
        var files = new HeldFlushes(path =>
        {
            if (path.EndsWith("log-checkpoint.tmp", StringComparison.Ordinal) && Interlocked.Increment(ref tried) > 1)
            {
                throw new StorageFullException("No room.");
            }
        });
        await using var store = Open(files, time);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        // More than half of the journal: a checkpoint is due, and stays so.
        for (var i = 0; i < JournalBytes * 3 / 4 / BatchBytes; i++)
        {
            await AppendAsync(store, log, i);
        }

        Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref tried) > 1, TimeSpan.FromMinutes(1)));
        await TurnsOfTheSettlerAsync(store);
        Assert.Equal(2, tried);
        time.Advance(TimeSpan.FromSeconds(1));
        await TurnsOfTheSettlerAsync(store);
        Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref tried) > 2, TimeSpan.FromMinutes(1)));
    }

    // Deletions are done by the settler, one turn each.
    private static async Task TurnsOfTheSettlerAsync(LogStore store)
    {
        for (var i = 1; i < 20; i++)
        {
            var other = new TopicIdPartition(Orders.TopicId, i);
            await store.CreateAsync(other, "orders", LogConfig.Default);
            await store.DeleteAsync(other);
        }
    }

    private async Task<int> AppendUntilFlushingAsync(LogStore store, IPartitionLog log)
    {
        var appended = 0;
        for (; !_flushing.Task.IsCompleted; appended++)
        {
            await AppendAsync(store, log, appended);
        }

        return appended;
    }

    private static async Task AppendAsync(LogStore store, IPartitionLog log, int number)
    {
        await store.WaitForRoomAsync(TestContext.Current.CancellationToken);
        Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(1, valueBytes: BatchBytes, fill: (byte)number), Epoch).Fault);
    }

    // The first flush of a segment lasts until it is told to go on.
    private LogStore Open() => Open(
        new HeldFlushes(path =>
        {
            if (path.EndsWith(".log", StringComparison.Ordinal) && _flushing.TrySetResult())
            {
                _goOn.Wait();
            }
        }),
        TimeProvider.System);

    private LogStore Open(IFiles files, TimeProvider time) => LogStore.Open(
        files,
        new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, TailMemoryBytes = 4 * Mebi, JournalFileBytes = 4 * Mebi, JournalBytes = JournalBytes },
        _ => LogConfig.Default, time, NullLogger.Instance);
}
