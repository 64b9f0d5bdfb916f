using System.Collections.Concurrent;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Simulation;
using Xunit.Sdk;

namespace FlyMQ.Cluster.Tests;

public class SimulationTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("scaled", "cluster")]
    public async Task No_acknowledged_record_is_lost_doubled_or_reordered_and_the_cluster_recovers()
    {
        var counts = new ConcurrentDictionary<Happening, int>();

        var seeds = await Seeds.RunAsync(TestSize.Of(100, 5000), (seed, story) =>
        {
            var run = new RandomRun(seed, story);
            var hasPassed = false;
            try
            {
                run.Go();
                hasPassed = true;
            }
            finally
            {
                // A long run shows these with -showLiveOutput.
                if (!hasPassed || seed % 250 == 249)
                {
                    output.WriteLine($"Seed {seed} has {(hasPassed ? "passed" : "failed")}.");
                }
            }

            foreach (var happening in Enum.GetValues<Happening>())
            {
                counts.AddOrUpdate(happening, run.World[happening], (_, sum) => sum + run.World[happening]);
            }
        });

        output.WriteLine(
            $"{seeds} seeds: {string.Join(", ", counts.OrderBy(c => c.Key).Select(c => $"{c.Key} {c.Value}"))}"
        );
        // A hundred seeds may miss these two. Scenarios have late requests for a replica that has changed.
        Happening[] rare = [Happening.StoreFailure, Happening.IneligibleReplica];
        Assert.DoesNotContain(counts, count => seeds >= 100 && count.Value == 0 && !rare.Contains(count.Key));
    }

    [Theory]
    [InlineData(3)]
    [InlineData(4)]
    public void A_seed_repeats_its_story(int seed)
    {
        List<string> first = [];
        List<string> second = [];

        new RandomRun(seed, first).Go();
        new RandomRun(seed, second).Go();

        Assert.Equal(first, second);
    }

    [Theory]
    [InlineData(PlantedFault.ReportsBeforeFlush)]
    [InlineData(PlantedFault.TruncatesToWatermark)]
    [InlineData(PlantedFault.EmptyReplicaStaysInSync)]
    [InlineData(PlantedFault.UncleanStopUntold)]
    public void A_planted_fault_is_found_as_soon_as_it_could_lose_a_record(PlantedFault fault) =>
        AssertFound(fault, checksElectable: true, "Electable: ", seeds: 100);

    [Theory]
    [InlineData(PlantedFault.ReportsBeforeFlush)]
    [InlineData(PlantedFault.TruncatesToWatermark)]
    [InlineData(PlantedFault.EmptyReplicaStaysInSync)]
    [InlineData(PlantedFault.UncleanStopUntold)]
    public void A_planted_fault_loses_a_record_that_clients_miss(PlantedFault fault) =>
        AssertFound(fault, checksElectable: false, "Lost: ", seeds: 5000);

    private void AssertFound(PlantedFault fault, bool checksElectable, string finding, int seeds)
    {
        for (var seed = 0; seed < seeds; seed++)
        {
            try
            {
                new RandomRun(seed, [], fault, checksElectable).Go();
            }
            catch (XunitException e)
            {
                output.WriteLine($"Seed {seed}: {e.Message}");
                if (e.Message.Contains(finding, StringComparison.Ordinal))
                {
                    return;
                }
            }
        }

        Assert.Fail($"No seed has found {fault}.");
    }
}
