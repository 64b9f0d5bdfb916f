using Confluent.Kafka.Admin;
using FlyMQ.Admin.Contracts;

namespace FlyMQ.Server.Tests.Admin.Routes;

public sealed class CordonTests
{
    [Fact]
    public async Task A_cordon_outlasts_a_restart_and_refuses_new_partitions_until_it_is_lifted()
    {
        using var folder = new TempFolder();
        var listener = ("listeners", "clients=127.0.0.1:0");
        await using (var first = await SharedBroker.StartAsync(folder.Path, listener))
        {
            using var before = new Api(first.AdminPort);
            await before.AskAsync<CreatedTopic>("POST topics", new CreateTopic("old", 1));
            await before.ChangeAsync("PUT nodes/1/cordon?dry_run");
            await before.AskAsync<CreatedTopic>("POST topics?dry_run", new CreateTopic("new", 1));
            Assert.Equal("Node 1 was cordoned.", await before.ChangeAsync("PUT nodes/1/cordon"));
            await first.StopAsync(CancellationToken.None);
        }

        await using var broker = await SharedBroker.StartAsync(folder.Path, listener);
        using var api = new Api(broker.AdminPort);
        using var kafka = new Kafka(broker.Listeners[0].Advertised.Port);
        await api.RefusesAsync("POST topics", new CreateTopic("new", 1), 400, "flymq-cli cluster uncordon 1");
        var byHand = await Assert.ThrowsAsync<CreateTopicsException>(() =>
            kafka.Admin.CreateTopicsAsync([
                new()
                {
                    Name = "new",
                    NumPartitions = 1,
                    ReplicasAssignments = new() { [0] = [1] },
                },
            ])
        );
        Assert.StartsWith("Node 1 is cordoned", byHand.Results[0].Error.Reason, StringComparison.Ordinal);
        var more = await Assert.ThrowsAsync<CreatePartitionsException>(() =>
            kafka.Admin.CreatePartitionsAsync([new() { Topic = "old", IncreaseTo = 2 }])
        );
        Assert.Contains("Node 1 is cordoned", more.Results[0].Error.Reason, StringComparison.Ordinal);

        await api.ChangeAsync("DELETE nodes/1/cordon");
        await api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("new", 1));
        Assert.Equal(
            Enumerable.Repeat("config.change admin Broker:1 admin", 2),
            await api.EventsAsync("type=config.change")
        );
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task Drained_nodes_stay_empty_and_an_offline_partition_stays_behind_alone()
    {
        await using var cluster = new LocalNodes();
        await cluster.StartAsync([1, 2, 3, 4, 5]);
        using var api = new Api(cluster[1].AdminPort);
        await api.UntilAsync<ClusterInfo>("cluster", c => c.Nodes.Count(n => n.State == "up") == 5);
        async Task<string> HoldersAsync() =>
            string.Join(
                ' ',
                (await api.GetAsync<ClusterInfo>("cluster")).Nodes.Where(n => n.Replicas > 0).Select(n => n.Id)
            );

        (await cluster.CliAsync("topics create first --partitions 10")).Succeeded();
        (await cluster.CliAsync("cluster drain 4 --yes")).Succeeded();
        (await cluster.CliAsync("cluster drain 3 --yes")).Succeeded();
        Assert.Equal("1 2 5", await HoldersAsync());
        (await cluster.CliAsync("topics create second --partitions 10")).Succeeded();
        (await cluster.CliAsync("cluster balance --yes")).Succeeded();
        Assert.Equal("1 2 5", await HoldersAsync());

        (await cluster.CliAsync("cluster uncordon 3")).Succeeded();
        await api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("single", 4, ReplicationFactor: 1));
        await cluster.StopAsync(5);
        var drain = await cluster.CliAsync("cluster drain 5 --yes");
        Assert.Matches(@"Node 5 is not empty\. Offline partitions cannot move: single-\d\. ", drain.Error);
        Assert.Equal(1, drain.ExitCode);
        Assert.Equal(1, (await api.GetAsync<ClusterInfo>("cluster")).Nodes.Single(n => n.Id == 5).Replicas);

        await cluster.StopAsync(4);
        (await cluster.CliAsync("cluster remove 4 --yes")).Succeeded();
        await cluster.StartAsync([4]);
        await api.UntilAsync<ClusterInfo>("cluster", c => c.Nodes.Any(n => n is { Id: 4, State: "up" }));
        var status = (await cluster.CliAsync("cluster status -o csv")).Lines.Select(line => line.Trim().Split(','));
        Assert.Equal(["5"], status.Where(row => row[^1] == "yes").Select(row => row[0]));
    }
}
