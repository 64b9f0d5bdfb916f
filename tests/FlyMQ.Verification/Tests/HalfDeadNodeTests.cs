using System.Net;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Measuring;

namespace FlyMQ.Verification.Tests;

/// <summary>A node runs, but its disk or its links do not work. The others must go on while that lasts.</summary>
[Trait("needs", "processes")]
[Trait("long", "faults")]
[Collection(FaultScene.Collection)]
public sealed class HalfDeadNodeTests
{
    [Fact]
    public Task A_controller_whose_disk_hangs_is_replaced_and_fenced() => HungDiskAsync(scene => scene.Controller);

    [Fact]
    public Task A_leader_whose_disk_hangs_is_replaced_and_fenced() => HungDiskAsync(scene => scene.NotController);

    [Fact]
    public Task A_leader_whose_disk_hangs_before_the_first_record_is_replaced() =>
        FaultScene.RunAsync(async scene =>
        {
            var node = scene.NotController;
            var topic = await scene.CreateAsync(scene.LedBy(node));
            await using var fault = await scene.BeginAsync(Fault.HungDisk, node);
            topic.StartProducing();
            await RequireReplacedAsync(scene, topic, node);
        });

    [Fact]
    public Task A_leader_that_cannot_create_a_log_hands_the_partition_over() =>
        FaultScene.RunAsync(async scene =>
        {
            var node = scene.NotController;
            var topics = Directory.CreateDirectory(Path.Combine(scene.Cluster.DataOf(node), "topics"));
            var obstacle = Path.Combine(topics.FullName, "blocked-0");
            await File.WriteAllTextAsync(obstacle, "A file has the name of the log's folder.");
            await using var topic = new MeasuredTopic(scene.Cluster, "blocked", [scene.LedBy(node)]);

            scene.NoteFault($"node {node} cannot create a log");
            _ = await topic.TryCreateAsync(retentionMs: -1);
            topic.StartProducing();

            await RequireReplacedAsync(scene, topic, node);
            File.Delete(obstacle);
        });

    [Fact]
    public Task A_leader_that_cannot_create_one_of_two_replicas_does_not_get_it_back() =>
        FaultScene.RunAsync(async scene =>
        {
            var (node, other) = (scene.NotController, scene.Controller);
            var topics = Directory.CreateDirectory(Path.Combine(scene.Cluster.DataOf(node), "topics"));
            var obstacle = Path.Combine(topics.FullName, "blocked-0");
            await File.WriteAllTextAsync(obstacle, "A file has the name of the log's folder.");
            await using var topic = new MeasuredTopic(
                scene.Cluster,
                "blocked",
                [
                    [node, other],
                ]
            );

            scene.NoteFault($"node {node} cannot create a log");
            _ = await topic.TryCreateAsync(retentionMs: -1);
            await FaultScene.UntilAsync($"node {other} to lead", () =>
                Task.FromResult(scene.Cluster.Routes.LeaderOf(topic.Name, 0).Node == other ? null : "no such leader")
            );
            scene.Cluster.Routes.Changes.Reset();
            // A node that serves gets its leaderships back after five seconds.
            await FaultScene.HoldAsync(8);
            Assert.Equal(0, scene.Cluster.Routes.Changes.Counts.Elections);

            File.Delete(obstacle);
            topic.StartProducing();
            await FaultScene.UntilFlowingAsync(topic);
        });

    [Fact]
    public Task Nobody_is_fenced_when_all_disks_hang() =>
        FaultScene.RunAsync(async scene =>
        {
            var topic = await scene.ProduceAsync(MeasuredTopic.LedByAll);
            var disks = scene.Cluster.Members.Select(node => scene.Cluster.DiskOf(node)!).ToList();
            scene.NoteFault("all disks hang");
            await Task.WhenAll(disks.Select(disk => disk.FreezeAsync()));
            await FaultScene.HoldAsync(9);
            await Task.WhenAll(disks.Select(disk => disk.ThawAsync()));
            await FaultScene.UntilFlowingAsync(topic);
            await scene.HealAsync();
            scene.PrintPause(topic);
            Assert.Empty(scene.Logs.Fenced);
        });

    [Fact]
    public Task A_controller_whose_port_is_blocked_is_replaced_and_fences_nobody() =>
        ReplacedAsync(Fault.BlockInbound, scene => scene.Controller);

    [Fact]
    public Task A_leader_whose_port_is_blocked_is_replaced() =>
        ReplacedAsync(Fault.BlockInbound, scene => scene.NotController);

    [Fact]
    public Task A_leader_whose_port_is_blocked_before_the_first_record_is_replaced() =>
        FaultScene.RunAsync(async scene =>
        {
            var node = scene.NotController;
            var topic = await scene.CreateAsync(scene.LedBy(node));
            await using var fault = await scene.BeginAsync(Fault.BlockInbound, node);
            topic.StartProducing();
            await RequireReplacedAsync(scene, topic, node);
        });

    [Fact]
    public Task Records_flow_while_the_controller_can_connect_to_nobody() =>
        FlowsAsync(Fault.BlockOutbound, scene => scene.Controller);

    [Fact]
    public Task Records_flow_while_another_node_can_connect_to_nobody() =>
        FlowsAsync(Fault.BlockOutbound, scene => scene.NotController);

    [Fact]
    public Task Records_flow_while_one_node_cannot_connect_to_the_controller() =>
        FlowsAsync(Fault.BlockLink, scene => scene.Controller);

    [Fact]
    public Task A_leader_that_is_cut_off_sends_its_clients_away_and_is_not_ready() =>
        FaultScene.RunAsync(async scene =>
        {
            var node = scene.NotController;
            var topic = await scene.ProduceAsync(scene.LedBy(node));
            using var loyal = new PartitionClient(scene.Cluster, topic.Name, 0);
            await using var fault = await scene.BeginAsync(Fault.CutOff, node);
            await RequireReplacedAsync(scene, topic, node);
            await FaultScene.UntilAsync("a producer to be sent away", async () =>
                Unless(await loyal.WriteAsync(acks: 1, to: node))
            );
            await FaultScene.UntilAsync("a consumer to be sent away", async () =>
                Unless((await loyal.ReadAsync(0, from: node)).Error)
            );
            await scene.UntilReadyAsync(node, HttpStatusCode.ServiceUnavailable);
            using var asking = await scene.Cluster.TryConnectAsync(node, "asks for leaders");
            await Assert.ThrowsAnyAsync<IOException>(() =>
                FaultScene.UntilAsync("a client that keeps asking for leaders to be sent away", async () =>
                    $"{(await asking!.AskAsync(new MetadataRequest(), 12)).Brokers.Count} brokers"
                )
            );

            static string? Unless(ErrorCode error) =>
                error == ErrorCode.NotLeaderOrFollower ? null : $"the error {error}";
        });

    [Fact]
    public Task Replicas_that_hear_each_other_go_on_without_a_quorum() =>
        FaultScene.RunAsync(
            async scene =>
            {
                var topic = await scene.ProduceAsync([1, 4], [4, 1]);
                scene.NoteFault("two voters are killed");
                await Task.WhenAll(scene.Cluster[2].KillAsync(), scene.Cluster[3].KillAsync());
                // More than two sessions.
                await FaultScene.HoldAsync(8);
                await FaultScene.UntilFlowingAsync(topic);
                scene.PrintPause(topic);
                await scene.RequireAllRecordsAsync();
                scene.Start(2, 3);
            },
            cluster => cluster.Add(4, cluster[1].Binary)
        );

    [Fact]
    public Task A_follower_with_a_slow_disk_leaves_the_ISR_once_and_returns_once() =>
        FaultScene.RunAsync(async scene =>
        {
            var node = scene.NotController;
            var topic = await scene.ProduceAsync(scene.LedBy(scene.Controller));
            await using (await scene.BeginAsync(Fault.SlowDisk, node))
            {
                await scene.UntilAllAsync($"node {node} to leave the ISR", scene.Cluster.OthersThan(node), p =>
                    !p.IsrNodes.Contains(node)
                );
                await FaultScene.UntilFlowingAsync(topic);
                // It catches up at each of its flushes, which must not bring it back.
                await FaultScene.HoldAsync(9);
                scene.PrintPause(topic);
            }

            await scene.HealAsync();
            await FaultScene.UntilFlowingAsync(topic);
            Assert.Equal((Elections: 0, IsrChanges: 2), scene.Cluster.Routes.Changes.Counts);
        });

    [Fact]
    public Task A_leader_with_a_slow_disk_is_replaced() => ReplacedAsync(Fault.SlowDisk, scene => scene.NotController);

    [Fact]
    public Task A_controller_with_a_slow_disk_is_replaced() => ReplacedAsync(Fault.SlowDisk, scene => scene.Controller);

    private static Task HungDiskAsync(Func<FaultScene, int> choose) =>
        FaultScene.RunAsync(async scene =>
        {
            var topic = await scene.ProduceAsync(MeasuredTopic.LedByAll);
            var node = choose(scene);
            await using var fault = await scene.BeginAsync(Fault.HungDisk, node);
            await RequireReplacedAsync(scene, topic, node);
            await FaultScene.UntilAsync($"node {node} to be fenced", () =>
                Task.FromResult(scene.Logs.Fenced.Contains(node) ? null : "that it serves")
            );
            await scene.UntilReadyAsync(node, HttpStatusCode.ServiceUnavailable);
            Assert.Equal([node], scene.Logs.Fenced);
            Assert.DoesNotContain(node, scene.Logs.Controllers.Select(controller => controller.Node));
        });

    private static Task ReplacedAsync(Fault kind, Func<FaultScene, int> choose) =>
        FaultScene.RunAsync(async scene =>
        {
            var topic = await scene.ProduceAsync(MeasuredTopic.LedByAll);
            var node = choose(scene);
            await using var fault = await scene.BeginAsync(kind, node);
            await RequireReplacedAsync(scene, topic, node);
            // A node that serves gets its leaderships back after five seconds. This one must not.
            scene.Cluster.Routes.Changes.Reset();
            await FaultScene.HoldAsync(8);
            await FaultScene.UntilFlowingAsync(topic);
            Assert.Equal(0, scene.Cluster.Routes.Changes.Counts.Elections);
            await RequireOthersUnharmedAsync(scene, node);
        });

    private static Task FlowsAsync(Fault kind, Func<FaultScene, int> choose) =>
        FaultScene.RunAsync(async scene =>
        {
            var topic = await scene.ProduceAsync(MeasuredTopic.LedByAll);
            var node = choose(scene);
            await using var fault = await scene.BeginAsync(kind, node);
            // More than two sessions.
            await FaultScene.HoldAsync(8);
            await FaultScene.UntilFlowingAsync(topic);
            scene.PrintPause(topic);
            // Either end of a single link may have to go.
            Assert.True(scene.Logs.Fenced.Distinct().Count() <= 1, "Two nodes were fenced.");
            await (kind == Fault.BlockLink ? Task.CompletedTask : RequireOthersUnharmedAsync(scene, node));
        });

    private static async Task RequireReplacedAsync(FaultScene scene, MeasuredTopic topic, int node)
    {
        await scene.UntilReplacedAsync(node);
        await FaultScene.UntilFlowingAsync(topic);
        scene.PrintPause(topic);
        await RequireOthersUnharmedAsync(scene, node);
    }

    private static async Task RequireOthersUnharmedAsync(FaultScene scene, int node)
    {
        Assert.All(scene.Logs.Fenced, fenced => Assert.Equal(node, fenced));
        await Task.WhenAll(
            scene.Cluster.OthersThan(node).Select(other => scene.UntilReadyAsync(other, HttpStatusCode.OK))
        );
    }
}
