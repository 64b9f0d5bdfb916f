using FlyMQ.Base.Files;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>A broker that is stopped while it recovers does not wait for the end of that.</summary>
public sealed class StoppedRecoveryTests : IDisposable
{
    private static readonly TopicIdPartition Orders = new(new Guid("00000000-0000-4000-8000-00000000abcd"), 0);
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_recovery_that_is_stopped_leaves_everything_to_the_next_start()
    {
        var store = Open(null, CancellationToken.None);
        var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
        for (var i = 0; i < 40; i++)
        {
            log.Append(TestBatches.Batch(1, valueBytes: 100_000, fill: (byte)i), new LeaderEpoch(1));
            store.FlushOnce();
        }

        var written = log.ReadAll(Offset.Zero).Select(b => Convert.ToHexString(b.Bytes)).ToList();
        await store.DisposeAsync();

        // The clock is read for each report.
        using var stop = new CancellationTokenSource();
        var reports = 0;
        var recovery = new RecoveryProgress(new WatchedTime(() =>
        {
            if (++reports == 3)
            {
                stop.Cancel();
            }
        }));
        Assert.Throws<OperationCanceledException>(() => Open(recovery, stop.Token));
        Assert.InRange(recovery.Percent!.Value, 1, 99);
        Assert.DoesNotContain(new DirectoryInfo("/proc/self/fd").GetFiles(), f => f.LinkTarget?.StartsWith(_folder, StringComparison.Ordinal) == true);

        await using var again = Open(null, CancellationToken.None);
        Assert.Equal(written, again.Find(Orders)!.ReadAll(Offset.Zero).Select(b => Convert.ToHexString(b.Bytes)));
    }

    private LogStore Open(RecoveryProgress? recovery, CancellationToken cancellation) => LogStore.Open(
        OsFiles.Instance, new LogStoreOptions { DataDir = _folder, Threads = false, MinFreeBytes = 0 }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance, recovery,
        cancellation: cancellation);

    private sealed class WatchedTime(Action read) : TimeProvider
    {
        public override long GetTimestamp()
        {
            read();
            return base.GetTimestamp();
        }
    }
}
