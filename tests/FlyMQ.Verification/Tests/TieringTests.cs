using FlyMQ.Tests;
using FlyMQ.Verification.Actors;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Tests;

/// <summary>Three nodes under the verifying load, whose topics keep only seconds on their disks.</summary>
[Trait("needs", "processes")]
[Trait("long", "tiering")]
public sealed class TieringTests
{
    [Fact]
    public Task Records_in_MinIO_outlast_kills_a_replaced_node_and_an_outage_of_the_bucket() =>
        UnderLoadAsync("minio-tls", async scene =>
        {
            foreach (var node in ClusterUnderTest.Ids)
            {
                await scene.KillAndStartAsync(node, isReplaced: false);
            }

            scene.Cluster.Note("the bucket is away");
            await scene.Store.KillAsync();
            await scene.Chaos.HoldAsync(5000, 8000);
            await scene.Chaos.ProgressAsync();
            await scene.Chaos.KillAllAsync();
            await scene.Chaos.HealAsync();
            await scene.Chaos.ProgressAsync();
            scene.Cluster.Note("the bucket is back");
            scene.Store.StartAgain();
            await scene.UntilBucketIsReadAsync();
            await scene.KillAndStartAsync(node: 2, isReplaced: true);
            // So the new node leads some partitions.
            await scene.KillAndStartAsync(node: 1, isReplaced: false);
            await scene.KillAndStartAsync(node: 3, isReplaced: false);
        });

    [Fact]
    public Task Records_in_Garage_outlast_a_kill() =>
        UnderLoadAsync("garage", scene => scene.KillAndStartAsync(node: 1, isReplaced: false));

    private static async Task UnderLoadAsync(string kind, Func<TieredScene, Task> steps)
    {
        await using var store = await LocalStore.StartAsync(kind);
        var (seed, fromBucket) = (Random.Shared.Next(1_000_000), 0);
        var options = new LoadOptions
        {
            IsCluster = true,
            IsTiered = true,
            Binary = BrokerBinary.Path,
            Steps = async (load, chaos) =>
            {
                var history = new HistoryReader(load, new Random(seed));
                var scene = new TieredScene(load.Cluster!, chaos, store, history);
                using var stop = new CancellationTokenSource();
                var reading = history.RunAsync(stop.Token);
                try
                {
                    await scene.UntilBucketIsReadAsync();
                    await steps(scene);
                }
                finally
                {
                    await stop.CancelAsync();
                }

                await reading;
                using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
                await history.ReadAllAsync(limit.Token);
                fromBucket = history.FromBucket;
            },
            Duration = TimeSpan.Zero,
            Seed = seed,
            SyncModes = ["commit"],
            Topics = 8,
            LastingTopics = 5,
            Producers = 4,
            Groups = 2,
            Readers = 2,
            RestMs = 50,
        };
        await using var load = new Load(options, _ => { });
        foreach (var (key, value) in store.Settings)
        {
            load.Cluster!.Settings[key] = value;
        }

        load.Cluster!.Settings["tiering.catalog_interval_ms"] = "500";
        load.Cluster.Settings["tiering.sweep_interval_ms"] = "15000";
        await load.RunAsync(TestContext.Current.CancellationToken);

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"seed {seed}, {fromBucket} batches from the bucket\n{Soak.Table(load)}"
        );
        Assert.True(
            load.Findings.Count == 0,
            $"seed {seed}, evidence in {load.Folder}\n{string.Join('\n', load.Findings.Kept)}"
        );
        Assert.True(load.Tally is { Verified: > 1000, TimeLookups: > 0 } && fromBucket > 0, Soak.Table(load));
    }

    private sealed record TieredScene(
        ClusterUnderTest Cluster,
        ClusterChaos Chaos,
        LocalStore Store,
        HistoryReader History
    )
    {
        public Task UntilBucketIsReadAsync()
        {
            var before = History.FromBucket;
            return Chaos.UntilAsync("records from the bucket", () => History.FromBucket > before ? null : "none");
        }

        public async Task KillAndStartAsync(int node, bool isReplaced)
        {
            Cluster.Note(isReplaced ? $"node {node} is lost" : $"kill of node {node}");
            await Chaos.KillAsync(node);
            await Chaos.FailoverAsync(node);
            await UntilBucketIsReadAsync();
            if (isReplaced)
            {
                Cluster.Add(node, BrokerBinary.Path);
            }

            Chaos.Start(node);
            await Chaos.HealAsync();
            await Chaos.ProgressAsync();
        }
    }
}
