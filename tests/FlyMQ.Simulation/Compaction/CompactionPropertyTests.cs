using FlyMQ.TestKit.Simulating;

namespace FlyMQ.Simulation.Compaction;

/// <summary>The cleaner against a map of keys, seed by seed (<see cref="Seeds"/>).</summary>
public sealed class CompactionPropertyTests(ITestOutputHelper output)
{
    private const int Steps = 200;

    [Theory, InlineData(false), InlineData(true)]
    [Trait("scaled", "simulation")]
    public async Task A_cleaned_log_agrees_with_a_map_of_its_keys(bool keeps)
    {
        var (passes, crashes, swaps, keptBytes) = (0, 0, 0, 0L);
        var count = await Seeds.RunAsync(TestSize.Of(6, 1000), (seed, story) =>
        {
            var run = new CompactionRun(seed, story, keeps);
            run.Go(Steps);
            Interlocked.Add(ref keptBytes, run.KeptBytes);
            Interlocked.Add(ref passes, run.Passes);
            Interlocked.Add(ref crashes, run.CrashesInPasses);
            Interlocked.Add(ref swaps, run.FinishedSwaps);
        });
        output.WriteLine(
            $"{count} seeds: {passes} passes, {crashes} crashes in one, {swaps} swaps that a start finished."
        );
        Assert.True(count < 20 || keeps == (keptBytes > 0));
        Assert.True(count < 100 || (passes > count && crashes > count / 2 && swaps > count / 20));
    }
}
