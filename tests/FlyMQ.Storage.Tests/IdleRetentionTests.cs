using FlyMQ.Base.Files;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

public sealed class IdleRetentionTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>An idle settler slept for five seconds, whatever the interval was. Then these looks took 50 s instead of five.</summary>
    [Fact]
    public async Task An_idle_store_applies_retention_at_a_short_interval()
    {
        var clock = new WatchedClock();
        await using var store = LogStore.Open(
            OsFiles.Instance, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, RetentionCheckIntervalMs = 100 }, _ => LogConfig.Default, clock, NullLogger.Instance);

        await clock.AskedTenTimes.Task.WaitAsync(TimeSpan.FromSeconds(40), TestContext.Current.CancellationToken);
    }

    /// <summary>In a store without logs, only retention asks for the date.</summary>
    private sealed class WatchedClock : TimeProvider
    {
        private int _asked;

        public TaskCompletionSource AskedTenTimes { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override DateTimeOffset GetUtcNow()
        {
            if (Interlocked.Increment(ref _asked) == 10)
            {
                AskedTenTimes.SetResult();
            }

            return base.GetUtcNow();
        }
    }
}
