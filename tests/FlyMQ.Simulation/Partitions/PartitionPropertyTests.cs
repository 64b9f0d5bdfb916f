using FlyMQ.Storage;
using FlyMQ.TestKit.Simulating;

namespace FlyMQ.Simulation.Partitions;

/// <summary>Answers that clients got, compared with the state of the next process, seed by seed (<see cref="Seeds"/>).</summary>
public class PartitionPropertyTests(ITestOutputHelper output)
{
    private const int Steps = 300;

    [Theory, InlineData(SyncMode.Commit, 400), InlineData(SyncMode.Commit, 400, true), InlineData(SyncMode.Interval, 300), InlineData(SyncMode.None, 300)]
    [Trait("scaled", "simulation")]
    public async Task Clients_find_after_a_crash_what_they_were_told_before(SyncMode sync, int seeds, bool keeps = false)
    {
        int acknowledged = 0, retried = 0, crashes = 0, starts = 0, inline = 0, failedFlushes = 0, lostWrites = 0;
        var count = await Seeds.RunAsync(TestSize.Of(6, seeds), (seed, story) =>
        {
            var run = new PartitionRun(seed, sync, story, keeps);
            run.Go(Steps);
            Interlocked.Add(ref acknowledged, run.Acknowledged);
            Interlocked.Add(ref retried, run.RetriedAfterCrash);
            Interlocked.Add(ref crashes, run.Crashes);
            Interlocked.Add(ref starts, run.StartsWithoutRoom);
            Interlocked.Add(ref inline, run.StartsFromInlineSnapshots);
            Interlocked.Add(ref failedFlushes, run.FailedFlushes);
            Interlocked.Add(ref lostWrites, run.LostWrites);
        });
        output.WriteLine($"{count} seeds: {acknowledged} batches acknowledged, {crashes} crashes, {retried} batches sent again after one, {starts} starts without room, {inline} from inline snapshots.");
        Assert.True(count < 100 || (acknowledged > 10 * count && crashes > count && retried > count / 2 && starts > count && inline > count / 10));
        Assert.True(count < 100 || sync != SyncMode.Commit || (failedFlushes > count && lostWrites > count / 2), $"{failedFlushes} flushes have failed, and {lostWrites} writes were lost.");
    }
}
