using FlyMQ.Storage;
using FlyMQ.TestKit.Simulating;

namespace FlyMQ.Simulation.Storage;

/// <summary>Log, journal and recovery against a model, seed by seed (<see cref="Seeds"/>).</summary>
public class LogPropertyTests(ITestOutputHelper output)
{
    private const int Steps = 250;

    [Theory, InlineData(SyncMode.Commit, 600), InlineData(SyncMode.Interval, 200), InlineData(SyncMode.None, 200)]
    [Trait("scaled", "simulation")]
    public async Task Nothing_acknowledged_is_lost_and_nothing_appears(SyncMode sync, int seeds)
    {
        int acknowledged = 0, powerLosses = 0, deletions = 0, starts = 0;
        var count = await Seeds.RunAsync(TestSize.Of(6, seeds), (seed, story) =>
        {
            var run = new LogRun(seed, story, sync);
            run.Go(Steps);
            Interlocked.Add(ref acknowledged, run.Acknowledged);
            Interlocked.Add(ref powerLosses, run.PowerLosses);
            Interlocked.Add(ref deletions, run.DeletionsWithoutRoom);
            Interlocked.Add(ref starts, run.StartsWithoutRoom);
        });
        output.WriteLine($"{count} seeds: {acknowledged} acknowledgements, {powerLosses} power losses, {deletions} deletions and {starts} starts without room.");
        Assert.True(count < 100 || (acknowledged > count && powerLosses > count && deletions > count / 10 && starts > count));
    }

    [Fact]
    [Trait("scaled", "simulation")]
    public async Task Nothing_acknowledged_is_lost_and_nothing_appears_when_batches_are_kept()
    {
        int starts = 0, holes = 0;
        var count = await Seeds.RunAsync(TestSize.Of(6, 400), (seed, story) =>
        {
            var run = new LogRun(seed, story, keeps: true);
            run.Go(Steps);
            Interlocked.Add(ref starts, run.StartsAfterKeeping);
            Interlocked.Add(ref holes, run.FreedRanges);
        });
        output.WriteLine($"{count} seeds: {starts} starts after batches were kept, {holes} holes.");
        Assert.True(count < 20 || (starts > count && holes > count));
    }

    [Theory, InlineData(".kept", "acknowledged records are lost"), InlineData(".places", "is damaged")]
    public void A_store_that_does_not_flush_kept_batches_or_their_places_is_noticed(string unflushed, string finding)
    {
        var findings = Enumerable.Range(0, 200).Select(seed => Record.Exception(() => new LogRun(seed, [], keeps: true, unflushed: unflushed).Go(Steps)));

        Assert.Contains(findings, found => found?.Message.Contains(finding, StringComparison.Ordinal) == true);
    }

    [Fact]
    public void A_flush_that_does_nothing_is_noticed()
    {
        var noticed = 0;
        for (var seed = 0; seed < 20; seed++)
        {
            try
            {
                new LogRun(seed, [], flushesReachTheDisk: false).Go(Steps);
            }
            catch (Exception)
            {
                noticed++;
            }
        }

        Assert.InRange(noticed, 15, 20);
    }

    [Fact]
    public void A_store_that_flushes_its_journal_but_no_segment_is_noticed()
    {
        var findings = Enumerable.Range(0, 20).Select(seed => Record.Exception(() => new LogRun(seed, [], flushesSegments: false).Go(Steps))).OfType<Exception>().ToList();

        Assert.InRange(findings.Count(finding => finding.Message.Contains(".log is damaged", StringComparison.Ordinal)), 10, 20);
    }
}
