using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

[Trait("long", "mirrors")]
public sealed class ClusterPromotionTests
{
    [Fact]
    public async Task Every_node_has_the_status_and_another_node_finishes_the_promotion_of_a_stopped_controller()
    {
        await using var source = new Site();
        await source.StartAsync();
        await using var nodes = await ThreeNodes.StartAsync();
        await source.CreateAsync("orders", 3);
        await source.ProduceAsync("orders", 2, "a", "b", "c");
        var address = $"127.0.0.1:{source.Broker.Listeners[0].Advertised.Port}";
        await nodes[1].AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", new(address)));
        await source.Kafka.CommitAsync("billing", "orders", 0, 0, 1);
        foreach (var node in new[] { 1, 2, 3 })
        {
            var status = await nodes[node]
                .UntilAsync<MirrorStatus>("mirrors/old", s =>
                    s is { Groups: ["billing"], Mirror: { LagRecords: 0, State: "copying" } }
                );
            Assert.Equal([0, 0, 3], status.Topics[0].Partitions.Select(partition => partition.CopiedOffset));
        }

        var controller = (await nodes[1].GetAsync<ClusterInfo>("cluster")).Controller!.Value;
        var other = (controller % 3) + 1;
        var lost = nodes[controller]
            .AskAsync<MirrorPromotion>("POST mirrors/old/promotion", new PromoteMirror(QuietSeconds: 20));
        await source.Kafka.CommitAsync("billing", "orders", 0, 0, 2);
        await nodes.StopAsync(controller);
        await Assert.ThrowsAnyAsync<Exception>(() => lost);
        await nodes[other]
            .UntilAsync<ClusterInfo>("cluster", cluster => cluster.Controller is { } now && now != controller);
        await source.CreateAsync("late", 1);
        await TwoBrokers.PromoteAsync(nodes[other], new PromoteMirror(QuietSeconds: 0));

        using var kafka = new Kafka(nodes.PortOf(other));
        Assert.Equal([0, 0, 2], await kafka.CommittedAsync("billing"));
        await kafka.ProduceAsync("orders", [(2, SharedBroker.Epoch, null, "d")]);
        Assert.Equal(
            "abcd",
            string.Concat(kafka.Read("orders", 2, 4).Select(record => (char)record.Message.Value![0]))
        );
        Assert.Equal(["late", "orders"], (await nodes[other].GetAsync<MirrorStatus>("mirrors/old")).Finished);
    }
}
