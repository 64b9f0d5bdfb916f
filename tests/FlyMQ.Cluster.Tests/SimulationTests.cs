using System.Collections.Concurrent;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Storage.Journal;
using FlyMQ.TestKit.Simulating;
using Xunit.Sdk;

namespace FlyMQ.Cluster.Tests;

public class SimulationTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("scaled", "cluster")]
    public async Task No_acknowledged_record_is_lost_doubled_or_reordered_and_the_cluster_recovers()
    {
        var (seeds, missed) = await RunSeedsAsync(TestSize.Of(20, 2000), compacts: false);

        // A hundred seeds may miss these two. Scenarios have late requests for a replica that has changed.
        Happening[] rare = [Happening.StoreFailure, Happening.IneligibleReplica];
        Assert.DoesNotContain(missed, happening =>
            seeds >= 100 && happening < Happening.Copy && !rare.Contains(happening)
        );
    }

    [Fact]
    [Trait("scaled", "cluster")]
    public async Task Every_replica_that_may_lead_has_the_last_committed_value_of_each_key()
    {
        var (seeds, missed) = await RunSeedsAsync(TestSize.Of(4, 1000), compacts: true);

        Assert.DoesNotContain(missed, happening =>
            seeds >= 20 && happening is >= Happening.Commit and < Happening.Upload
        );
    }

    [Fact]
    [Trait("scaled", "cluster")]
    public async Task Both_tiers_tell_one_history_and_the_sweep_deletes_all_that_is_not_needed()
    {
        var (seeds, missed) = await RunSeedsAsync(TestSize.Of(6, 1000), compacts: false, tiers: true);

        Assert.DoesNotContain(missed, happening =>
            seeds >= 30
            && happening is >= Happening.Upload and < Happening.BucketCleaned and not Happening.UploadRepeated
        );
    }

    [Fact]
    [Trait("scaled", "cluster")]
    public async Task A_topic_that_is_compacted_in_the_bucket_keeps_each_last_value_and_brings_back_no_deleted_key()
    {
        var (seeds, missed) = await RunSeedsAsync(TestSize.Of(3, 500), compacts: true, tiers: true);

        Assert.DoesNotContain(missed, happening =>
            seeds >= 20 && happening is >= Happening.BucketCleaned and <= Happening.TableRead
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("scaled", "cluster")]
    public async Task A_mirror_has_the_history_of_its_source_or_stops_and_is_then_promoted(bool compacts)
    {
        var count = compacts ? TestSize.Of(3, 250) : TestSize.Of(10, 1000);
        var (seeds, missed) = await RunSeedsAsync(count, compacts, mirrors: true);

        Assert.DoesNotContain(missed, happening =>
            seeds >= 30 && !compacts && happening is >= Happening.Copy and < Happening.Commit
        );
    }

    [Fact]
    [Trait("scaled", "cluster")]
    public async Task A_mirror_has_the_history_of_its_source_in_both_tiers()
    {
        var (seeds, missed) = await RunSeedsAsync(TestSize.Of(3, 250), compacts: false, tiers: true, mirrors: true);

        Happening[] due = [Happening.GapCopied, Happening.LocalRetention, Happening.TieredRead, Happening.TieredSearch];
        Assert.DoesNotContain(missed, happening => seeds >= 6 && due.Contains(happening));
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(4, false)]
    [InlineData(5, true)]
    [InlineData(6, false, true)]
    [InlineData(7, true, true)]
    [InlineData(7, false, false, true)]
    public void A_seed_repeats_its_story(int seed, bool compacts, bool tiers = false, bool mirrors = false)
    {
        List<string> first = [];
        List<string> second = [];

        new RandomRun(seed, first, compacts: compacts, tiers: tiers, mirrors: mirrors).Go();
        new RandomRun(seed, second, compacts: compacts, tiers: tiers, mirrors: mirrors).Go();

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
    [InlineData(PlantedFault.KeepsWithoutFlush)]
    [Trait("long", "cluster")]
    public void A_planted_fault_loses_a_record_that_clients_miss(PlantedFault fault) =>
        AssertFound(fault, checksElectable: false, "Lost: ", seeds: 5000);

    [Fact]
    [Trait("long", "cluster")]
    public void A_transaction_that_stays_open_after_its_marker_is_found() =>
        AssertFound(PlantedFault.OverlooksMarkers, checksElectable: true, "Stuck: ", seeds: 200);

    [Fact]
    [Trait("long", "cluster")]
    public void A_snapshot_that_has_cleaned_less_than_its_node_has_told_is_found() =>
        AssertFound(PlantedFault.GenerationStandsStill, checksElectable: true, "Lost: ", seeds: 5000);

    [Theory]
    [InlineData(PlantedFault.FreesBeforeCatalog, "Unsaved: ")]
    [InlineData(PlantedFault.IgnoresUploadFence, " needs brokers/")]
    [InlineData(PlantedFault.SweepsByOwnImage, "the newest catalog needs")]
    [InlineData(PlantedFault.CleansTieredLog, "Resurrected: ")]
    [Trait("long", "cluster")]
    public void A_planted_fault_of_tiering_is_found(PlantedFault fault, string finding) =>
        AssertFound(fault, checksElectable: true, finding, seeds: 100);

    [Theory]
    [InlineData(PlantedFault.CopiesWithoutProof, "Diverged: ")]
    [InlineData(PlantedFault.PromotesWithoutMarkers, "Early: ")]
    [Trait("long", "cluster")]
    public void A_planted_fault_of_a_mirror_is_found(PlantedFault fault, string finding) =>
        AssertFound(fault, checksElectable: true, finding, seeds: 300);

    private async Task<(int Seeds, Happening[] Missed)> RunSeedsAsync(
        int count,
        bool compacts,
        bool tiers = false,
        bool mirrors = false
    )
    {
        var counts = new ConcurrentDictionary<Happening, int>();

        var seeds = await Seeds.RunAsync(count, (seed, story) =>
        {
            var run = new RandomRun(seed, story, compacts: compacts, tiers: tiers, mirrors: mirrors);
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
        return (seeds, [.. counts.Where(happening => happening.Value == 0).Select(happening => happening.Key)]);
    }

    private void AssertFound(PlantedFault fault, bool checksElectable, string finding, int seeds)
    {
        for (var seed = 0; seed < seeds; seed++)
        {
            try
            {
                new RandomRun(
                    seed,
                    [],
                    fault,
                    checksElectable,
                    compacts: fault
                        is PlantedFault.OverlooksMarkers
                            or PlantedFault.GenerationStandsStill
                            or PlantedFault.CleansTieredLog,
                    mirrors: fault is PlantedFault.CopiesWithoutProof or PlantedFault.PromotesWithoutMarkers,
                    tiers: fault >= PlantedFault.FreesBeforeCatalog
                ).Go();
            }
            catch (XunitException e)
            {
                output.WriteLine($"Seed {seed}: {e.Message}");
                if (e.Message.Contains(finding, StringComparison.Ordinal))
                {
                    return;
                }
            }
            catch (JournalDamagedException e) when (fault == PlantedFault.KeepsWithoutFlush)
            {
                // A start has noticed it before any client.
                output.WriteLine($"Seed {seed}: {e.Message}");
            }
        }

        Assert.Fail($"No seed has found {fault}.");
    }
}
