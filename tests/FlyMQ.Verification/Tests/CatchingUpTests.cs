using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Measuring;

namespace FlyMQ.Verification.Tests;

/// <summary>Followers that are behind: at a handover, and on a slow link.</summary>
[Trait("needs", "processes")]
[Trait("long", "faults")]
[Collection(FaultScene.Collection)]
public sealed class CatchingUpTests
{
    [Fact]
    public Task Six_clean_restarts_lose_no_record_that_only_the_leader_has_acknowledged() =>
        FaultScene.RunAsync(
            async scene =>
            {
                var topic = await scene.CreateAsync(MeasuredTopic.LedByAll);
                topic.StartProducing(acks: 1, rests: false);
                scene.NoteFault("six restarts");
                foreach (var node in (int[])[1, 2, 3, 1, 2, 3])
                {
                    await FaultScene.UntilFlowingAsync(topic);
                    scene.Cluster.Note($"SIGTERM for node {node}");
                    await scene.StopAsync(node);
                    scene.Start(node);
                    await scene.HealAsync();
                    await scene.UntilAllAsync("the preferred leaders", scene.Cluster.Members, p =>
                        p.LeaderId == p.ReplicaNodes[0]
                    );
                }

                scene.PrintPause(topic);
            },
            cluster => cluster.Settings["replication.leader_rebalance_delay_ms"] = "1000"
        );

    [Fact]
    public Task A_replica_catches_up_on_a_link_of_200_kB_a_second() =>
        FaultScene.RunAsync(async scene =>
        {
            var (leader, node) = (scene.Controller, scene.NotController);
            var replicas = scene.LedBy(leader);
            var topic = await scene.CreateAsync(replicas, replicas, replicas);
            await scene.StopAsync(node);
            // One answer with these batches is on its way for 14 seconds.
            foreach (var partition in topic.Partitions)
            {
                await FaultScene.WriteAsync(partition, records: 1, padding: 900_000);
            }

            await using var fault = await scene.BeginAsync(Fault.SlowLinks, node);
            scene.Start(node);
            await scene.HealAsync(patience: TimeSpan.FromSeconds(90));
            await scene.StopAsync(leader);
            await scene.UntilAllAsync($"node {node} to lead", [node], partition => partition.LeaderId == node);
            await scene.RequireAllRecordsAsync();
            scene.Start(leader);
        });
}
