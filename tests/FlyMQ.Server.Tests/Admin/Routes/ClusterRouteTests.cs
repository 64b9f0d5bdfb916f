using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Admin.Contracts;
using FlyMQ.Quorum.Nodes;
using static FlyMQ.Server.Tests.Admin.Routes.SharedBroker;
using GroupInfo = FlyMQ.Admin.Contracts.GroupInfo;

namespace FlyMQ.Server.Tests.Admin.Routes;

[Collection(nameof(SharedBroker))]
public sealed class ClusterRouteTests(SharedBroker shared)
{
    [Fact]
    public async Task A_single_node_describes_itself_as_it_does_to_a_Kafka_client()
    {
        var (api, expected) = (shared.Api, await shared.Kafka.Admin.DescribeClusterAsync());

        var cluster = await api.GetAsync<ClusterInfo>("cluster");
        var node = Assert.Single(cluster.Nodes);
        Assert.Equal(
            (expected.ClusterId, expected.Nodes[0].Id, "healthy"),
            (cluster.ClusterId, cluster.Controller, cluster.Status)
        );
        Assert.Equal(
            ($"{expected.Nodes[0].Host}:{expected.Nodes[0].Port}", "up", "leader"),
            (node.Address, node.State, node.QuorumRole)
        );
        Assert.InRange(node.Disk!.FreeBytes, 1, node.Disk.TotalBytes);

        var configs = await shared.Kafka.Admin.DescribeConfigsAsync([
            new() { Type = ResourceType.Broker, Name = $"{node.Id}" },
        ]);
        Assert.Equal(
            configs[0].Entries.Values.Select(c => $"{c.Name}={c.Value}").Order(),
            (await api.ListAsync<ConfigInfo>($"nodes/{node.Id}/configs?limit=1000"))
                .Select(c => $"{c.Name}={c.Value}")
                .Order()
        );
        await api.RefusesAsync("GET nodes/77/configs", null, 404, "There is no node 77.");

        var slow = await api.ListAsync<SlowRequestInfo>("slow-requests");
        Assert.Equal(slow.Select(r => r.TookMs).OrderDescending(), slow.Select(r => r.TookMs));
        Assert.Contains(slow[0].Stages, s => s is { Stage: "decode", Ms: > 0 });
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task Any_of_three_nodes_does_everything_and_shows_one_that_is_gone()
    {
        using var folder = new TempFolder();
        var (nodes, secret) = (
            string.Join(',', Enumerable.Range(1, 3).Select(id => $"{id}=127.0.0.1:{FreePort()}")),
            ClusterSecret.New()
        );
        var brokers = (
            await Task.WhenAll(
                Enumerable
                    .Range(1, 3)
                    .Select(id =>
                        StartAsync(
                            Path.Combine(folder.Path, $"{id}"),
                            ("node.id", $"{id}"),
                            ("cluster.nodes", nodes),
                            ("cluster.secret", secret),
                            ("listeners", "clients=127.0.0.1:0")
                        )
                    )
            )
        ).ToList();
        try
        {
            using Api first = new(brokers[0].AdminPort),
                second = new(brokers[1].AdminPort),
                third = new(brokers[2].AdminPort);
            using var kafka = new Kafka(brokers[0].Listeners[0].Advertised.Port);
            await first.UntilAsync<ClusterInfo>("cluster", c => c.Nodes.All(n => n.State == "up"));
            await first.AskAsync<CreatedTopic>("POST topics", new CreateTopic("spread", 3, 3));
            var records = Enumerable
                .Range(0, 9)
                .Select(i => new NewRecord(Value: $"{i}", Partition: i % 3, Timestamp: Epoch + i))
                .ToList();
            await second.AskAsync<ProduceResult>("POST topics/spread/records", new ProduceRecords(records));
            Assert.Equal(["2"u8.ToArray(), "5"u8.ToArray()], kafka.Read("spread", 2, 2).Select(r => r.Message.Value));

            var page = await third.GetAsync<RecordPage>("topics/spread/records?limit=4");
            var rest = await first.GetAsync<RecordPage>($"topics/spread/records?cursor={page.Next}");
            Assert.Equal(records.Select(r => r.Value), page.Records.Concat(rest.Records).Select(r => r.Value));
            Assert.Equal(
                [1, 2, 3],
                (await third.ListAsync<PartitionInfo>("topics/spread/partitions")).Select(p => p.Leader).Order()
            );

            foreach (var (offset, api) in new[] { first, second, third }.Index())
            {
                await api.AskAsync<ResetResult>(
                    "POST groups/far/reset",
                    new ResetOffsets("offset", [new("spread")], offset)
                );
                Assert.Equal([offset, offset, offset], await kafka.CommittedAsync("far"));
                await api.UntilAsync<Page<GroupInfo>>("groups", groups =>
                    groups.Items is [{ Id: "far" } far] && far.Lag.Records == 9 - (3 * offset)
                );
            }

            // The leaders see the user who asked node 2, and not that node.
            Assert.Equal(
                1,
                (await second.AskAsync<PurgeResult>("POST topics/spread/purge", new PurgeTopic(BeforeOffset: 1)))
                    .Partitions[2]
                    .NewStartOffset
            );
            Assert.Equal(
                Enumerable.Repeat("topic.modify admin Topic:spread admin", 3),
                await third.EventsAsync("type=topic.modify")
            );
            var verified = await first.GetAsync<AuditVerification>("audit/verify");
            Assert.True(verified is { Intact: true, Trails.Count: 3 }, string.Join(", ", verified.Trails));
            var trail = Directory
                .GetFiles(Path.Combine(folder.Path, "2"), "audit*.log", SearchOption.AllDirectories)
                .Single();
            using (var file = File.OpenHandle(trail, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            {
                RandomAccess.Write(file, "x"u8, fileOffset: 10);
            }

            Assert.Equal(
                [2],
                (await first.GetAsync<AuditVerification>("audit/verify"))
                    .Trails.Where(t => t.Problem is not null)
                    .Select(t => t.Node)
            );

            await brokers[2].StopAsync(CancellationToken.None);
            await brokers[2].DisposeAsync();
            brokers.RemoveAt(2);
            var cluster = await first.UntilAsync<ClusterInfo>("cluster", c =>
                c.Status == "degraded" && c.Nodes.Select(n => n.State).SequenceEqual(["up", "up", "down"])
            );
            Assert.Contains(cluster.Problems, p => p is { Node: 3, Reason: "node_down" });
            Assert.Equal(
                [3],
                (
                    await second.UntilAsync<Page<TopicInfo>>("topics", t =>
                        t.Items is [{ Records: 6, UnderReplicatedPartitions: 3 }]
                    )
                ).MissingNodes
            );
            Assert.Equal(
                "876543",
                string.Concat(
                    (await second.GetAsync<RecordPage>("topics/spread/records?order=desc")).Records.Select(r => r.Value)
                )
            );
        }
        finally
        {
            await Task.WhenAll(brokers.Select(broker => broker.DisposeAsync().AsTask()));
        }
    }

    private static int FreePort() => FlyMQ.TestKit.Processes.FreePorts.Take(1);
}
