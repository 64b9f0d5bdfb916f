using FlyMQ.Base.Linux;
using FlyMQ.Base.Threads;
using FlyMQ.Records;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Storage.Tests;

/// <summary>On a busy core the journal's writer waited for its turn a third of the time, and no round began meanwhile.</summary>
[Trait("needs", "linux")]
public sealed class SchedulerHintsTests : IDisposable
{
    private const uint IdlePolicy = 5;

    private readonly string _folder = Directory.CreateTempSubdirectory("flymq-storage-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(true, SyncMode.Commit, true)]
    [InlineData(true, SyncMode.None, false)]
    [InlineData(false, SyncMode.Commit, false)]
    public async Task A_writer_that_flushes_runs_first_and_the_settler_last(bool isOn, SyncMode sync, bool writerRunsFirst)
    {
        Assert.SkipUnless(TimeSlices.Current is { Policy: TimeSlices.NormalPolicy, SliceNanoseconds: > TimeSlices.ShortestSliceNanoseconds }, "This needs Linux 6.12 and the normal policy.");
        var files = new WatchedFiles();
        await using var store = LogStore.Open(
            files, new LogStoreOptions { DataDir = _folder, MinFreeBytes = 0, SchedulerHints = isOn, Sync = sync }, _ => LogConfig.Default, TimeProvider.System, NullLogger.Instance);
        var log = await store.CreateAsync(new TopicIdPartition(Guid.NewGuid(), 0), "orders", LogConfig.Default);
        var writer = new TaskCompletionSource<TimeSlices.Attributes?>(TaskCreationOptions.RunContinuationsAsynchronously);
        files.Before = (_, _) => _ = Thread.CurrentThread.Name == "flymq-journal" && writer.TrySetResult(TimeSlices.Current);

        log.Append(TestBatches.Batch(1), new LeaderEpoch(1));

        Assert.Equal(writerRunsFirst, (await writer.Task.WaitAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken))?.SliceNanoseconds == TimeSlices.ShortestSliceNanoseconds);
        await store.OnSettlerAsync(() => Assert.Equal(isOn, TimeSlices.Current?.SliceNanoseconds == TimeSlices.LongSliceNanoseconds));
    }

    /// <summary>Any thread may happen to start a worker of the thread pool.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void New_threads_do_not_inherit_a_hint(bool runsFirst) => OnOwnThread(() =>
    {
        var before = TimeSlices.Current;
        Assert.SkipUnless(before is { Policy: TimeSlices.NormalPolicy, Nice: >= 0 }, "This needs sched_getattr and the normal policy.");
        (runsFirst ? SchedulerHints.RunFirst : (Action)SchedulerHints.RunLast)();

        TimeSlices.Attributes? inherited = null;
        var child = new Thread(() => inherited = TimeSlices.Current);
        child.Start();
        child.Join();

        Assert.Equal(before, inherited);
    });

    [Theory]
    [InlineData(TimeSlices.NormalPolicy)]
    [InlineData(IdlePolicy)]
    public void The_nice_value_and_the_policy_of_the_operator_stay(uint policy) => OnOwnThread(() =>
    {
        Assert.SkipUnless(TimeSlices.Current is { Policy: TimeSlices.NormalPolicy, Nice: <= 1 }, "This needs sched_getattr and the normal policy.");
        TimeSlices.Set(TimeSlices.Current!.Value with { Nice = 1 });
        TimeSlices.Set(TimeSlices.Current!.Value with { Policy = policy });

        SchedulerHints.RunFirst();
        SchedulerHints.RunLast();

        Assert.Equal((policy, 1), (TimeSlices.Current!.Value.Policy, TimeSlices.Current!.Value.Nice));
    });

    // Not awaited, because the next tests could then run on that thread, with its hints.
    private static void OnOwnThread(Action test) => OwnThread.Start(test, TaskScheduler.Default).GetAwaiter().GetResult();
}
