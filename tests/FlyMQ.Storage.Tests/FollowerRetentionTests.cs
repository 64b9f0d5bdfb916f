using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

public sealed class FollowerRetentionTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_follower_frees_what_its_leader_has_deleted_without_waiting_for_retention()
    {
        var options = new LogStoreOptions
        {
            DataDir = _folder,
            MinFreeBytes = 0,
            JournalFileBytes = 1 << 20,
            RetentionCheckIntervalMs = int.MaxValue,
            SettleInterval = TimeSpan.FromMilliseconds(10),
            IdleInterval = TimeSpan.FromMilliseconds(10),
        };
        await using var store = LogStore.Open(
            OsFiles.Instance,
            options,
            _ => LogConfig.Default,
            TimeProvider.System,
            NullLogger.Instance
        );
        var log = await store.CreateAsync(new TopicIdPartition(Guid.NewGuid(), 0), "orders", LogConfig.Default);
        log.Listener = new Follower(log);
        log.Append(TestBatches.Batch(3), new LeaderEpoch(1));
        log.HighWatermark = log.EndOffset;
        var segment = Path.Combine(_folder, "topics", "orders-0", $"{0:D20}.log");
        await UntilAsync(() => File.Exists(segment));

        await log.AdvanceStartOffsetAsync(log.EndOffset);

        await UntilAsync(() => !File.Exists(segment));
    }

    private static async Task UntilAsync(Func<bool> isDone)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(40));
        while (!isDone())
        {
            await Task.Delay(10, patience.Token);
        }
    }

    private sealed class Follower(IPartitionLog log) : ILogListener
    {
        bool ILogListener.AppliesRetention => false;

        public void OnFlushed(Offset flushed) { }

        public void OnFenced(string reason) => Assert.Fail(reason);

        public void OnStartOffsetAdvanced(Offset startOffset) { }

        public void OnSnapshotNeeded() => log.TakeProducerSnapshot(log.EndOffset, []);
    }
}
