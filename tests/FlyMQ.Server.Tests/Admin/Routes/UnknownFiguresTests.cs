using System.Net.Sockets;
using System.Text.Json.Nodes;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Client;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using GroupInfo = FlyMQ.Admin.Contracts.GroupInfo;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>A figure that the broker does not know is never given as 0.</summary>
[Collection(nameof(SharedBroker))]
public sealed class UnknownFiguresTests(SharedBroker shared)
{
    [Fact]
    public void A_partition_whose_lag_has_just_begun_does_not_hide_the_trend_of_a_stuck_one()
    {
        LagInfo stuck = new(500, 300, 10, null),
            fresh = new(3, 1, null, 0);

        Assert.Equal(new LagInfo(503, 300, 10, null), Lags.Sum([fresh, Lags.None, stuck]));
        Assert.Equal(fresh, Lags.Sum([Lags.None, fresh, Lags.None]));
    }

    [Fact]
    public async Task A_user_who_may_not_see_all_transactions_is_not_told_that_none_hangs()
    {
        await shared.CreateAsync("undecided", 1);
        using var producer = shared.Kafka.Producer(new() { TransactionalId = "undecided" });
        producer.InitTransactions(Kafka.Patience);
        producer.BeginTransaction();
        await producer.ProduceAsync("undecided", new() { Value = [1] }, TestContext.Current.CancellationToken);
        await shared.Api.ChangeAsync("PUT users/ulla", new SetPassword(Api.Password));
        await shared.Api.AskAsync<AclChange>(
            "POST acls",
            new CreateAcls([new("User:ulla", "Topic", "undecided", "Read")])
        );
        using var ulla = new Api(shared.Broker.AdminPort, "ulla");

        var (hers, admins) = (
            await JsonAsync(ulla, "topics/undecided/producers"),
            await JsonAsync(shared.Api, "topics/undecided/producers")
        );
        producer.AbortTransaction(Kafka.Patience);

        Assert.Equal(true, (bool?)hers["items"]![0]!["may_hang"]);
        Assert.Null(admins["items"]![0]!["may_hang"]);
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task The_figures_of_an_offline_partition_are_unknown()
    {
        await using var cluster = await ThreeNodes.StartAsync();
        var api = cluster[1];
        using var kafka = new Kafka(cluster.PortOf(1));
        await ThreeNodes.CreateAsync(kafka, "split", 1, 3);
        await ThreeNodes.CreateAsync(kafka, "away", 3);
        await ThreeNodes.CreateAsync(kafka, "near", 1);
        foreach (var (topic, partition) in new[] { ("split", 0), ("split", 1), ("away", 0), ("near", 0) })
        {
            await kafka.ProduceAsync(topic, Enumerable.Repeat((partition, SharedBroker.Epoch, (string?)null, "x"), 5));
        }

        await ResetAsync("half", "split", 3);
        await ResetAsync("lost", "away", 1);
        await ResetAsync("known", "near", 0);
        await api.UntilAsync<LagHistory>("groups/half/history", h => h.History is [.., { Records: 4 }]);
        var whole = (await api.GetAsync<Overview>("overview")).History[^1].Time;

        await cluster.StopAsync(3);
        await api.UntilAsync<ClusterInfo>("cluster", c => c.OfflinePartitions == 2);
        await api.UntilAsync<Page<GroupInfo>>("groups", groups => groups.Total == 3);
        await MoveAsync("away", to: 2);

        var groups = (await JsonAsync(api, "groups?sort=lag"))["items"]!.AsArray();
        var lags = groups.ToDictionary(g => (string)g!["id"]!, g => g!["lag"]!);
        var lagHistory = (await JsonAsync(api, "groups/half/history"))["history"]!.AsArray();
        var traffic = (await JsonAsync(api, "overview"))["history"]!.AsArray();
        var (split, moves) = (await api.GetAsync<TopicInfo>("topics/split"), await JsonAsync(api, "cluster/moves"));
        var lost = await api.GetAsync<GroupDetail>("groups/lost");
        Assert.Multiple(
            () =>
                Assert.Equal(
                    """{"records":0,"seconds":null,"trend":null,"clears_in_seconds":null,"unknown_partitions":1}""",
                    lags["lost"].ToJsonString()
                ),
            () => Assert.Equal((2, 1), ((int)lags["half"]["records"]!, (int?)lags["half"]["unknown_partitions"])),
            () => Assert.Null(lags["known"]["unknown_partitions"]),
            () => Assert.Equal(["half", "lost", "known"], groups.Select(g => (string)g!["id"]!)),
            () => Assert.Equal(["away"], lost.Group.Topics),
            () => Assert.Null(lost.Group.Lag.Trend),
            () => Assert.Null(split.RecordsIn),
            () => Assert.Equal(true, (bool?)lagHistory[^1]!["incomplete"]),
            () => Assert.Equal(true, (bool?)PointAt(traffic, whole)["incomplete"]),
            () => Assert.Equal(true, (bool?)moves["moves"]![0]!["size_unknown"]),
            () => Assert.Equal(1, (int?)moves["unknown_sizes"])
        );

        // The node has forgotten its part of the history.
        await cluster.StartAsync(3);
        await api.UntilAsync<LagHistory>("groups/half/history", h => h.History is [.., { Records: 4 }]);
        lagHistory = (await JsonAsync(api, "groups/half/history"))["history"]!.AsArray();
        Assert.Equal(true, (bool?)PointAt(lagHistory, whole)["incomplete"]);
        Assert.Null(lagHistory[^1]!["incomplete"]);

        Task ResetAsync(string group, string topic, long offset) =>
            api.AskAsync<ResetResult>($"POST groups/{group}/reset", new ResetOffsets("offset", [new(topic)], offset));

        async Task MoveAsync(string topic, int to)
        {
            var cancellation = TestContext.Current.CancellationToken;
            using var client = new TcpClient();
            await client.ConnectAsync("127.0.0.1", cluster.PortOf(1), cancellation);
            var request = new AlterPartitionReassignmentsRequest
            {
                TimeoutMs = 60_000,
                Topics = [new() { Name = topic, Partitions = [new() { PartitionIndex = 0, Replicas = [to] }] }],
            };
            var answer = await new KafkaConnection(client.GetStream(), "mover", 1 << 20).AskAsync(
                request,
                cancellation
            );
            Assert.Equal(ErrorCode.None, answer.Responses[0].Partitions[0].ErrorCode);
        }
    }

    private static JsonNode PointAt(JsonArray history, DateTimeOffset time) =>
        history.Last(point => (DateTimeOffset)point!["time"]! <= time)!;

    private static async Task<JsonNode> JsonAsync(Api api, string path) =>
        JsonNode.Parse(await api.Http.GetStringAsync(path))!;
}
