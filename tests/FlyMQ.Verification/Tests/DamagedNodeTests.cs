using FlyMQ.Verification.Faults;
using FlyMQ.Verification.Measuring;

namespace FlyMQ.Verification.Tests;

/// <summary>One node lacks acknowledged records and does not know it. The cluster must keep them.</summary>
[Trait("needs", "processes")]
[Trait("long", "faults")]
[Collection(FaultScene.Collection)]
public sealed class DamagedNodeTests
{
    [Fact]
    public Task Records_survive_a_kill_of_all_nodes_with_a_wrong_bit_in_one_journal() =>
        FaultScene.RunAsync(
            async scene =>
            {
                var topic = await scene.CreateAsync([1, 2, 3]);
                // Who registers first is left to chance, so each node has a turn.
                foreach (var node in scene.Cluster.Members)
                {
                    await FaultScene.WriteAsync(topic.Partitions[0], records: 100);
                    scene.NoteFault($"all killed, and a wrong bit in node {node}");
                    await scene.Cluster.KillAllAsync();
                    Assert.True(JournalDamage.TryFlipLastRecord(scene.Cluster.DataOf(node)));
                    await StartBeforeTheLastAsync(scene, node);
                    await scene.RequireAllRecordsAsync();
                }
            },
            // The journal's last record has to be the test's.
            cluster => cluster.Settings["health.canary_enabled"] = "false"
        );

    /// <summary>The second of three replicas to register takes the ISR below its minimum, and so stays eligible.</summary>
    [Fact]
    public Task Records_survive_when_the_replica_with_the_wrong_bit_is_the_second_to_come_back() =>
        FaultScene.RunAsync(
            async scene =>
            {
                var topic = await scene.CreateAsync([4, 1, 2]);
                await FaultScene.WriteAsync(topic.Partitions[0], records: 100);
                scene.NoteFault("all killed, and a wrong bit in node 1");
                await scene.Cluster.KillAllAsync();
                Assert.True(JournalDamage.TryFlipLastRecord(scene.Cluster.DataOf(1)));
                scene.Start(2, 3);
                await scene.UntilAllAsync("node 2 to register", [2, 3], partition => !partition.IsrNodes.Contains(2));
                scene.Start(1);
                await scene.UntilAllAsync("node 1 to register", [1], partition => partition.IsrNodes is [4]);
                scene.Start(4);
            },
            cluster =>
            {
                cluster.Add(4, cluster[1].Binary);
                cluster.Settings["health.canary_enabled"] = "false";
                cluster.Settings["replication.session_timeout_ms"] = "40000";
            }
        );

    [Fact]
    public Task Records_survive_when_a_leader_comes_back_first_and_with_an_old_copy() =>
        BackFirstAsync(isSnapshot: false);

    [Fact]
    public Task Records_survive_when_a_leader_comes_back_first_and_with_an_old_snapshot() =>
        BackFirstAsync(isSnapshot: true);

    [Fact]
    public Task Records_survive_a_start_of_all_nodes_with_an_old_snapshot_of_one_folder() =>
        ControllerFromSnapshotAsync(withAll: true);

    [Fact]
    public Task A_node_that_starts_from_an_old_snapshot_beside_running_ones_leads_with_all_records() =>
        ControllerFromSnapshotAsync(withAll: false);

    [Fact]
    public Task A_follower_whose_clock_was_a_month_ahead_leads_with_all_records() =>
        FaultScene.RunAsync(
            async scene =>
            {
                var topic = await scene.CreateAsync([1, 2, 3]);
                await FaultScene.WriteAsync(topic.Partitions[0], records: 100);
                scene.NoteFault("the clock of node 2 is ahead");
                scene.Cluster.ClockOf(2)!.SetAhead(days: 30);
                // Retention has its turn every two seconds.
                await FaultScene.HoldAsync(7);
                scene.Cluster.ClockOf(2)!.SetAhead(days: 0);
                await FaultScene.HoldAsync(2);
                await FaultScene.WriteAsync(topic.Partitions[0], records: 100);
                await scene.HealAsync();
                await scene.StopAsync(1);
                await scene.UntilAllAsync("node 2 to lead", [2, 3], partition => partition.LeaderId == 2);
                await scene.RequireAllRecordsAsync();
                scene.Start(1);
            },
            clocksCanJump: true
        );

    /// <summary>Of the two replicas in sync, only the one with the old folder is there at first.</summary>
    private static Task BackFirstAsync(bool isSnapshot) =>
        FaultScene.RunAsync(async scene =>
        {
            var topic = await scene.CreateAsync([1, 2, 3]);
            await FaultScene.WriteAsync(topic.Partitions[0], records: 100);
            await (isSnapshot ? Task.CompletedTask : scene.StopAsync(1));
            var copy = await FolderCopy.TakeAsync(scene.Cluster, 1);
            scene.Start(isSnapshot ? [] : [1]);
            await scene.HealAsync();
            await FaultScene.WriteAsync(topic.Partitions[0], records: 300);
            await scene.StopAsync(3);
            await scene.UntilAllAsync("node 3 to leave the ISR", [1, 2], partition => !partition.IsrNodes.Contains(3));
            scene.NoteFault("node 1 gets its old folder");
            await scene.Cluster.KillAllAsync();
            await copy.RestoreAsync();
            await StartBeforeTheLastAsync(scene, 1, last: 2);
        });

    private static Task ControllerFromSnapshotAsync(bool withAll) =>
        FaultScene.RunAsync(
            async scene =>
            {
                var topic = await scene.CreateAsync(MeasuredTopic.LedByAll);
                await WriteToAllAsync(records: 100);
                var node = scene.Controller;
                var copy = await FolderCopy.TakeAsync(scene.Cluster, node);
                await WriteToAllAsync(records: 300);
                scene.NoteFault($"node {node} gets its old folder");
                await (withAll ? scene.Cluster.KillAllAsync() : scene.Cluster[node].KillAsync());
                await copy.RestoreAsync();
                if (withAll)
                {
                    await StartBeforeTheLastAsync(scene, node);
                }
                else
                {
                    scene.Start(node);
                }

                await scene.UntilAllAsync("the preferred leaders", scene.Cluster.Members, p =>
                    p.LeaderId == p.ReplicaNodes[0]
                );
                await WriteToAllAsync(records: 10);

                Task WriteToAllAsync(int records) =>
                    Task.WhenAll(topic.Partitions.Select(partition => FaultScene.WriteAsync(partition, records)));
            },
            cluster => cluster.Settings["replication.leader_rebalance_delay_ms"] = "1000"
        );

    /// <summary>Gives the damaged node its chance: it and one other have the quorum for themselves for a while.</summary>
    private static async Task StartBeforeTheLastAsync(FaultScene scene, int damaged, int? last = null)
    {
        var late = last ?? scene.Cluster.OthersThan(damaged).Last();
        scene.Start([.. scene.Cluster.OthersThan(late)]);
        await FaultScene.HoldAsync(5);
        scene.Start(late);
        await scene.HealAsync();
    }
}
