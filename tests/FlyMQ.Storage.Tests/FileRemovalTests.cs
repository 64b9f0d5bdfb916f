using FlyMQ.Records;
using FlyMQ.Storage.Logs;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>Deleted logs and segments whose files take long to remove.</summary>
public sealed class FileRemovalTests : IDisposable
{
    private static readonly TopicIdPartition First = new(new Guid(1, 0, 0, new byte[8]), 0), Second = new(new Guid(2, 0, 0, new byte[8]), 0);

    private const int All = 1_000_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;
    private readonly SlowRemovals _files = new();

    private IEnumerable<string> Deleted => Directory.EnumerateDirectories(Path.Combine(_folder, "topics"), "*-delete");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Deletion_is_over_before_its_files_are_removed_and_the_name_is_free()
    {
        await using var store = Open();
        await AppendAsync(store, First);
        await store.DeleteAsync([First]).AsTask().WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        _files.Removing.Wait(TestContext.Current.CancellationToken);
        Assert.Single(Deleted);

        await AppendAsync(store, Second);
        _files.Turns.Release(All);
        Assert.True(SpinWait.SpinUntil(() => !Deleted.Any(), TimeSpan.FromSeconds(30)));
        Assert.Equal(new Offset(5), store.Find(Second)!.FlushedOffset);
    }

    [Fact]
    public async Task Stop_leaves_the_remaining_files_of_a_deleted_log_to_the_next_start()
    {
        var store = Open();
        await AppendAsync(store, First);
        for (var i = 0; i < 5000; i++)
        {
            await File.WriteAllBytesAsync(Path.Combine(_folder, "topics", "orders-0", $"{i}"), [], TestContext.Current.CancellationToken);
        }

        await store.DeleteAsync([First]).AsTask().WaitAsync(TimeSpan.FromSeconds(30), TestContext.Current.CancellationToken);
        _files.Removing.Wait(TestContext.Current.CancellationToken);
        var stop = Task.Run(async () => await store.DisposeAsync(), TestContext.Current.CancellationToken);
        // The stop waits for the file that is being removed. By the time it has begun, that is not the first one.
        while (!stop.IsCompleted)
        {
            _files.Turns.Release();
            await Task.Delay(1, TestContext.Current.CancellationToken);
        }

        await stop;
        Assert.NotEmpty(Directory.GetFiles(Assert.Single(Deleted)));

        _files.Turns.Release(All);
        await using var next = Open();
        Assert.True(SpinWait.SpinUntil(() => !Deleted.Any(), TimeSpan.FromSeconds(30)));
        Assert.Null(next.Find(First));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_start_waits_for_the_removal_of_deleted_logs_only_if_it_may_need_their_room(bool needsRoom)
    {
        await Open().DisposeAsync();
        Directory.CreateDirectory(Path.Combine(_folder, "topics", "orders-0.1-delete"));
        var options = new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, JournalBytes = needsRoom ? long.MaxValue : 64 << 20 };

        var opening = Task.Run(() => LogStore.Open(_files, options, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance), TestContext.Current.CancellationToken);
        _files.Removing.Wait(TestContext.Current.CancellationToken);
        var opensMeanwhile = await Task.WhenAny(opening, Task.Delay(TimeSpan.FromSeconds(needsRoom ? 0.5 : 30), TestContext.Current.CancellationToken)) == opening;
        _files.Turns.Release(All);

        await using var store = await opening;
        Assert.Equal(!needsRoom, opensMeanwhile);
        Assert.True(SpinWait.SpinUntil(() => !Deleted.Any(), TimeSpan.FromSeconds(30)));
    }

    [Fact]
    public async Task Records_are_settled_while_the_files_of_expired_segments_are_removed()
    {
        _files.Slow = ".log";
        var store = Open(retentionCheckIntervalMs: 1);
        var log = await FillExpiredAsync(store);
        _files.Removing.Wait(TestContext.Current.CancellationToken);
        Assert.True(log.StartOffset > Offset.Zero);
        log.Append(TestBatches.Batch(5), new LeaderEpoch(1));
        Assert.True(SpinWait.SpinUntil(() => ((PartitionLog)log).TailStartOffset == log.EndOffset, TimeSpan.FromSeconds(30)), "The settler waits for a file that is being removed.");
        var stop = Task.Run(async () => await store.DisposeAsync(), TestContext.Current.CancellationToken);
        while (!stop.IsCompleted)
        {
            _files.Turns.Release();
            await Task.Delay(1, TestContext.Current.CancellationToken);
        }

        await stop;
        _files.Turns.Release(All);
        // The next start removes what the stop has left.
        await using var next = Open();
        log = next.Find(First)!;
        Assert.Null(log.FenceReason);
        Assert.Equal(log.SegmentCount, Directory.GetFiles(Path.Combine(_folder, "topics", "orders-0"), "*.log").Length);
    }

    [Fact]
    public async Task Files_of_a_new_topic_are_safe_from_the_removal_of_expired_segments_of_the_old_one()
    {
        _files.Slow = ".log";
        await using var store = Open(retentionCheckIntervalMs: 1);
        await FillExpiredAsync(store);
        _files.Removing.Wait(TestContext.Current.CancellationToken);
        var deletion = store.DeleteAsync([First]).AsTask();
        _files.Turns.Release(All);
        await deletion;
        await AppendAsync(store, Second);
        Assert.True(SpinWait.SpinUntil(() => !Deleted.Any(), TimeSpan.FromSeconds(30)));
        Assert.Equal(5, store.Find(Second)!.ReadAll(Offset.Zero)[0].Header.RecordCount);
    }

    [Fact]
    public void Only_so_many_folders_wait_for_the_thread_and_segments_still_find_room()
    {
        // The thread never begins.
        var removals = new FileRemovals(_files, new StorageEvents(NullLogger.Instance), TimeProvider.System, () => false, _ => Task.CompletedTask);

        Assert.Equal(10_000, Enumerable.Range(0, 20_000).Count(i => removals.TryAdd([$"orders-{i}-delete"])));
        removals.RemoveSegment("0.log", 1, () => Assert.Fail("The settler had to remove it."));
    }

    // Each batch has a segment, and its records are older than the topic keeps them.
    private static async Task<IPartitionLog> FillExpiredAsync(LogStore store)
    {
        var log = await store.CreateAsync(First, "orders", LogConfig.Default with { SegmentBytes = 1, RetentionMs = 1000 });
        log.Listener = new PartitionWithoutProducers(log);
        for (var i = 0; i < 200; i++)
        {
            log.Append(TestBatches.Batch(5), new LeaderEpoch(1));
        }

        Assert.True(SpinWait.SpinUntil(() => log.FlushedOffset == log.EndOffset, TimeSpan.FromSeconds(30)));
        log.HighWatermark = log.EndOffset;
        return log;
    }

    private static async Task AppendAsync(LogStore store, TopicIdPartition id)
    {
        var log = await store.CreateAsync(id, "orders", LogConfig.Default);
        Assert.Equal(LogFault.None, log.Append(TestBatches.Batch(5), new LeaderEpoch(1)).Fault);
        Assert.True(SpinWait.SpinUntil(() => log.FlushedOffset == log.EndOffset, TimeSpan.FromSeconds(30)));
    }

    private LogStore Open(long retentionCheckIntervalMs = 300_000) => LogStore.Open(
        _files, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, RetentionCheckIntervalMs = retentionCheckIntervalMs }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);

    /// <summary>The real files. Some are removed once the test lets them.</summary>
    private sealed class SlowRemovals : ForwardedFiles
    {
        /// <summary>A part of the paths of these files.</summary>
        public string Slow { get; set; } = "-delete";

        public ManualResetEventSlim Removing { get; } = new();

        /// <summary>Each removal takes one.</summary>
        public SemaphoreSlim Turns { get; } = new(0);

        public override void Delete(string path)
        {
            Wait(path);
            base.Delete(path);
        }

        public override void DeleteFolder(string path)
        {
            Wait(path);
            base.DeleteFolder(path);
        }

        private void Wait(string path)
        {
            if (path.Contains(Slow, StringComparison.Ordinal))
            {
                Removing.Set();
                Turns.Wait(TimeSpan.FromSeconds(60));
            }
        }
    }
}
