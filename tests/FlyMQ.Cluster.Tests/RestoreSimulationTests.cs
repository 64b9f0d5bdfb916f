using System.Collections.Concurrent;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Cluster.Tests.Model.Tiering;
using FlyMQ.TestKit.Simulating;
using FlyMQ.Tiering;
using Xunit.Sdk;

namespace FlyMQ.Cluster.Tests;

public sealed class RestoreSimulationTests
{
    private static readonly Happening[] Restores = [Happening.TopicRestored, Happening.ClusterRestored];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("scaled", "cluster")]
    public async Task A_restored_topic_or_cluster_has_the_ledgers_records_and_takes_acks_all_on_all_replicas(
        bool compacts
    )
    {
        ConcurrentDictionary<Happening, bool> seen = [];
        Happening[] due = compacts ? Restores : [.. Restores, Happening.RestoredBehindLedger];

        var seeds = await Seeds.RunAsync(compacts ? TestSize.Of(1, 150) : TestSize.Of(2, 500), (seed, story) =>
        {
            var run = new RandomRun(seed, story, compacts: compacts, tiers: true) { Restores = true };
            run.Go();
            Array.ForEach([.. due.Where(happening => run.World[happening] > 0)], happening => seen[happening] = true);
        });

        Assert.DoesNotContain(due, happening => seeds >= 30 && !seen.ContainsKey(happening));
    }

    [Fact]
    public void The_empty_followers_of_a_restored_topic_join_without_a_new_leader()
    {
        var cluster = BeginTiered([]);

        new RestoredRun(cluster) { IsWhole = false }.Go(new TieredRun(cluster), disturb: _ => { });
    }

    [Fact]
    [Trait("long", "cluster")]
    public void Empty_followers_that_wait_to_leave_the_ISR_are_found()
    {
        var failure = Assert.ThrowsAny<XunitException>(() =>
        {
            for (var seed = 0; seed < 100; seed++)
            {
                new RandomRun(seed, [], PlantedFault.EmptyFollowerAwaitsRelease, tiers: true) { Restores = true }.Go();
            }
        });

        Assert.StartsWith("Unwritable: ", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_leader_says_once_that_a_follower_cannot_catch_up()
    {
        List<string> story = [];
        var cluster = BeginTiered(story);
        var (world, node) = (cluster.World, cluster.Nodes[2]);
        cluster.Tiers!.Bucket.Refuses = (caller, _, _) => caller == node.Id;
        node.Kill();
        node.Wipe();
        node.Start();
        world.Run(30_000);

        Assert.Single(story, line => line.Contains("on node 3 stands at offset 0", StringComparison.Ordinal));
        cluster.Recover();
    }

    /// <summary>Three nodes whose first records are only in the bucket.</summary>
    private static SimulatedCluster BeginTiered(List<string> story)
    {
        var options = new TieringOptions
        {
            MaxLagMs = 0,
            CatalogIntervalMs = 100,
            RoundMs = 200,
            SweepIntervalMs = 5000,
            TrashMs = 0,
        };
        var cluster = new SimulatedCluster(new World(1, story), new ClusterSettings { Tiering = options });
        var world = cluster.World;
        cluster.SwitchTiering(isOn: true);
        cluster.Producers.Add(new Producer(cluster, cluster.Ledgers[0], id: 1, acks: -1));
        Assert.True(world.RunUntil(() => cluster.Nodes[0].Process.Local.Open[0]?.Log.StartOffset.Value > 0, 60_000));
        cluster.Producers[0].MakesBatches = false;
        return cluster;
    }
}
