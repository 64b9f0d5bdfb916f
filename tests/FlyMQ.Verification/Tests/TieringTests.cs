using System.Globalization;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.TestKit.Stores;
using FlyMQ.Verification.Actors;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Tests;

/// <summary>Three nodes under the verifying load, whose topics keep only seconds on their disks.</summary>
[Trait("needs", "processes")]
[Trait("long", "tiering")]
public sealed class TieringTests
{
    [Fact]
    public Task Records_in_MinIO_outlast_kills_a_replaced_node_an_outage_of_the_bucket_and_the_loss_of_all_folders() =>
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
    public Task Records_in_Garage_outlast_a_kill_and_the_loss_of_all_folders() =>
        UnderLoadAsync("garage", scene => scene.KillAndStartAsync(node: 1, isReplaced: false));

    [Theory, InlineData("folder"), InlineData("azurite")]
    public Task Records_in_other_kinds_of_stores_outlast_a_kill_and_the_loss_of_all_folders(string kind) =>
        UnderLoadAsync(kind, scene => scene.KillAndStartAsync(node: 1, isReplaced: false));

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
        load.Cluster.Settings["tiering.trash_hours"] = "0";
        await load.RunAsync(TestContext.Current.CancellationToken);
        var restored = load.Findings.Count == 0 ? await RestoreAsync(load, store.Url, new Random(seed)) : 0;

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"seed {seed}, {fromBucket} batches from the bucket, {restored} after the restore\n{Soak.Table(load)}"
        );
        Assert.True(
            load.Findings.Count == 0,
            $"seed {seed}, evidence in {load.Folder}\n{string.Join('\n', load.Findings.Kept)}"
        );
        Assert.True(
            load.Tally is { Verified: > 1000, TimeLookups: > 0 } && fromBucket > 0 && restored > 0,
            Soak.Table(load)
        );
    }

    /// <summary>The nodes have ended. Every batch below the offsets that the restore reports has to come again.</summary>
    /// <returns>The number of those batches.</returns>
    private static async Task<int> RestoreAsync(Load load, string from, Random random)
    {
        var (cluster, history) = (load.Cluster!, new HistoryReader(load, random));
        var lines = await cluster.RestoreAsync(cluster.AnyMember(random), from, random);
        TestContext.Current.TestOutputHelper!.WriteLine(string.Join('\n', lines));
        var rows = lines.Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)).ToList();
        cluster.Members.ToList().ForEach(node => cluster.Start(node, random));

        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(3));
        foreach (var partition in history.Partitions)
        {
            var (bounds, reported) = (await history.BoundsAsync(partition).WaitAsync(limit.Token), Reported(partition));
            // Retention goes on.
            var mayExpire = partition.Topic.Profile is { RetentionMs: > 0 and < 3_600_000 } or { RetentionBytes: > 0 };
            Assert.Equal(mayExpire ? reported with { Start = bounds.Start } : reported, bounds);
        }

        await history.ReadAllAsync(limit.Token, partition => Reported(partition).End);
        List<OffsetFetchResponse.OffsetFetchResponseTopics> committed =
        [
            .. await CommittedAsync(load, "group-0").WaitAsync(limit.Token),
            .. await CommittedAsync(load, "group-1").WaitAsync(limit.Token),
        ];
        var offsets = (
            from partition in history.Partitions
            from topic in committed.Where(topic => topic.Name == partition.Topic.Name)
            from offset in topic.Partitions.Where(each => each.PartitionIndex == partition.Index)
            select (offset.CommittedOffset, Reported(partition).End)
        ).ToList();
        Assert.NotEmpty(committed);
        Assert.All(offsets, each => Assert.InRange(each.CommittedOffset, 0, each.End));
        foreach (
            var topic in history
                .Partitions.Where(p => Reported(p) is var r && r.Start < r.End)
                .Select(p => p.Topic.Name)
                .Distinct()
        )
        {
            var line = $"The restored topic {topic} has its own copies";
            while (
                !cluster.Members.Any(node =>
                    File.ReadAllText(cluster[node].LogFile).Contains(line, StringComparison.Ordinal)
                )
            )
            {
                await Task.Delay(200, limit.Token);
            }
        }

        return history.FromBucket;

        (long Start, long End) Reported(PartitionLedger partition)
        {
            var found = rows.Single(row => row[0] == partition.Topic.Name && row[1] == $"{partition.Index}");
            return (
                long.Parse(found[2], CultureInfo.InvariantCulture),
                long.Parse(found[3], CultureInfo.InvariantCulture)
            );
        }
    }

    private static async Task<List<OffsetFetchResponse.OffsetFetchResponseTopics>> CommittedAsync(
        Load load,
        string group
    )
    {
        var request = new OffsetFetchRequest { Groups = [new() { GroupId = group, Topics = null }] };
        for (; ; await Task.Delay(50))
        {
            using var node = await load.ConnectAsync("restored", load.Cluster!.Routes.CoordinatorOf(group));
            if (node is not null && (await node.AskAsync(request, 8)).Groups is [{ ErrorCode: ErrorCode.None } answer])
            {
                return answer.Topics;
            }
        }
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
