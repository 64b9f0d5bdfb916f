using Confluent.Kafka;
using Deque.AxeCore.Playwright;
using FlyMQ.Compatibility.Clients;
using FlyMQ.TestKit.Clients;
using Microsoft.Playwright;
using static Microsoft.Playwright.Assertions;

namespace FlyMQ.Compatibility.Browser;

[Trait("long", "console")]
public sealed class ConsoleConsumerGroup
{
    [Fact]
    public async Task An_operator_finds_the_member_that_holds_up_a_rebalance()
    {
        await using var broker = await ConsoleTab.StartBrokerAsync();
        using var kafka = new KafkaView(broker.Address);
        await kafka.CreateAsync("orders", partitions: 2);
        await kafka.ProduceAsync("orders", "a", "b", "c");
        var config = new ConsumerConfig
        {
            BootstrapServers = broker.Address,
            GroupId = "billing",
            GroupProtocol = GroupProtocol.Consumer,
            ClientId = "busy",
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        // With a handler, the client gives partitions up only while it polls.
        using var scope = Librdkafka.DestroyAtEnd(
            new ConsumerBuilder<Ignore, string>(config).SetPartitionsRevokedHandler((_, _) => { }).Build(),
            out var busy
        );
        busy.Subscribe("orders");
        busy.Commit(busy.Consume(TimeSpan.FromMinutes(1)));
        var settings = new MemberSettings("billing", "orders") { HasConsumerProtocol = true, Assignor = "uniform" };
        await using var waiting = new ConfluentMember(broker.Address, settings);

        await using var tab = await ConsoleTab.OpenAsync(broker);
        await tab.FollowAsync("Groups");
        await Expect(tab.Rows("billing")).ToContainTextAsync("consumer");
        await tab.FollowAsync("billing");

        await Expect(tab.Rows("Has to give up partitions")).ToContainTextAsync("orders: 0, 1orders: 0");
        await Expect(tab.Rows("Waits for partitions")).ToContainTextAsync("orders: 1");
        await Expect(tab.Main.Locator(".finding h2").First)
            .ToContainTextAsync("A rebalance has waited for busy on 127.0.0.1", new() { Timeout = 120_000 });
        await tab.SaveAsync("group-reconciling");
        Assert.Empty((await tab.Page.RunAxe()).Violations.Select(v => $"{v.Help}: {v.Nodes[0].Html}"));

        busy.Close();
        await Expect(tab.Rows("At its target")).ToContainTextAsync("orders: 0, 1orders: 0, 1");
    }
}
