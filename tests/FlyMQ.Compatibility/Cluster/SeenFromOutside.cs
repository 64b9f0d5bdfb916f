using System.Globalization;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Health;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Cluster;

/// <summary>The metrics, health checks and audit trails of three nodes, while nodes go and come back.</summary>
public sealed class SeenFromOutside
{
    private const string Topic = "orders",
        Group = "billing";

    private const int Records = 20;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly int[] All = [1, 2, 3];
    private static readonly (string, string) OfTopic = ("topic", Topic),
        OfGroup = ("group", Group);

    // The long session keeps a slow machine from adding leaves and joins. A killed node is fenced at once all the same.
    private static readonly Dictionary<string, string> Flags = new()
    {
        ["replication.leader_rebalance_delay_ms"] = "0",
        ["replication.session_timeout_ms"] = "60000",
        ["audit.checkpoint_events"] = "1",
    };

    [Fact]
    public async Task Each_partition_and_group_counts_once_also_after_its_leader_and_coordinator_have_died()
    {
        await using var cluster = await ClusterProcesses.StartAsync(Flags);
        await cluster.CreateTopicAsync(Topic, partitions: 3);
        await UntilPreferredAsync(cluster);
        await ProduceAsync(cluster, Records);
        var producedAt = DateTime.UtcNow;

        // Each node leads one partition, so two leaders are not the coordinator.
        var pages = await ConsumeAsync(cluster, committed: [5, 12]);
        Assert.Equal(3 * Records, Sum(pages, "flymq_messages_consumed_total", OfTopic, OfGroup));
        Assert.Equal(0, Sum(pages, "flymq_messages_unattributed_total"));
        Assert.Equal([15, 8, 20], ByPartition(pages, "flymq_consumer_group_lag", OfGroup));
        Assert.Equal([20, 20, 20], ByPartition(pages, "flymq_topic_messages_total"));
        Assert.Equal(3 * Records, Sum(pages, "flymq_messages_produced_total", OfTopic));
        Assert.Equal(3, Sum(pages, "flymq_topic_partitions", OfTopic));
        Assert.Equal(
            2 * Sum(pages, "flymq_topic_bytes_total", OfTopic),
            Sum(pages, "flymq_topic_follower_bytes", OfTopic)
        );
        Assert.Equal(1, Sum(pages, "flymq_consumer_group_uncommitted_partitions", OfGroup));
        Assert.Equal(1, Sum(pages, "flymq_consumer_group_members", OfGroup));
        foreach (var (id, page) in All.Zip(pages))
        {
            Assert.Equal(1, page["flymq_cluster_group_members", OfGroup]);
            Assert.Equal((3, 3), (page["flymq_cluster_nodes"], page["flymq_cluster_nodes_active"]));
            Assert.Equal([page["flymq_cluster_leader", ("node_id", $"{id}")]], page.Values("flymq_cluster_leader", []));
        }

        var coordinator = All.Zip(pages)
            .Single(node => node.Second.Find("flymq_consumer_group_members", OfGroup) is not null)
            .First;
        await cluster.Admin.DeleteRecordsAsync([
            new TopicPartitionOffset(Topic, 0, 9),
            new TopicPartitionOffset(Topic, 1, 12),
        ]);
        pages = await UntilAsync(cluster, All, "the loss is counted", all =>
            Sum(all, "flymq_consumer_group_records_lost_total") > 0
        );
        Assert.Equal(4, Sum(pages, "flymq_consumer_group_records_lost_total", OfGroup, ("partition", "0")));
        Assert.Equal(4, Sum(pages, "flymq_consumer_group_records_lost_total"));
        await UntilAsync(cluster, All, "all agree on one leader", all =>
            Sum(all, "flymq_cluster_leader") == 1 && Sum(all, "flymq_cluster_leader_known") == 3
        );
        await UntilAsync(cluster, All, "all have the metrics of a cluster", all =>
            all.All(page => RuleFiles.OfClusters.All(name => page.Of(name).Count > 0))
        );

        await cluster[coordinator].KillAsync();
        int[] others = [.. All.Where(id => id != coordinator)];
        await cluster.UntilAsync("the node is out", Topic, p =>
            p.Leader > 0 && !p.InSyncReplicas.Contains(coordinator)
        );
        await ProduceAsync(cluster, 10);
        var replica = ("replica", $"{coordinator}");
        pages = await UntilAsync(cluster, others, "the others count all", all =>
            Sum(all, "flymq_partitions_under_replicated") == 3 + 6
        );
        Assert.Equal([21, 18], ByPartition(pages, "flymq_consumer_group_lag", OfGroup)[..2]);
        Assert.Equal([30, 30, 30], ByPartition(pages, "flymq_topic_newest_offset"));
        Assert.Equal(3 + 6, Sum(pages, "flymq_replica_partitions_out_of_sync", replica));
        Assert.InRange(Sum(pages, "flymq_replica_lag_records", replica), 3 * 10, 100);
        Assert.Equal((0, 0), (Sum(pages, "flymq_partitions_offline"), Sum(pages, "flymq_partitions_under_min_isr")));
        var health = await HealthAnswer.UntilReasonAsync(cluster[others[0]], "cluster", "nodes_away");
        Assert.EndsWith(
            $": {coordinator}.",
            (string?)health.Json()["checks"]!["cluster"]!["message"],
            StringComparison.Ordinal
        );

        // The node copies everything again, and leads again. The records must not look as if they had just come.
        var restartedAt = DateTime.UtcNow;
        Directory.Delete(cluster[coordinator].DataFolder, recursive: true);
        await cluster[coordinator].StartAgainAsync();
        await HealthAnswer.UntilOkAsync(cluster[coordinator], "/ready");
        await UntilPreferredAsync(cluster);
        pages = await UntilAsync(cluster, All, "every partition's records are older than the restart", all =>
            (DateTime.UtcNow - restartedAt).TotalSeconds is var since
            && Sum(all, "flymq_consumer_group_lag_pending") == 0
            && all.Select(page => page.Values("flymq_consumer_group_arrival_lag_seconds", OfGroup))
                .All(ages => ages is [var age] && age > since)
        );
        Assert.Equal([21, 18], ByPartition(pages, "flymq_consumer_group_lag", OfGroup)[..2]);
        Assert.All(ByPartition(pages, "flymq_consumer_group_lag_seconds", OfGroup), age =>
            Assert.InRange(age, (restartedAt - producedAt).TotalSeconds, 3600)
        );

        // Without a quorum the last node stays ready, and says what is wrong.
        await Task.WhenAll(others.Select(id => cluster[id].KillAsync()));
        await HealthAnswer.UntilReasonAsync(cluster[coordinator], "cluster", "no_leader");
        Assert.Equal(200, (await HealthAnswer.OfAsync(cluster[coordinator], "/ready"))!.Status);
        var alone = await Scrape.OfAsync(cluster[coordinator].MetricsPort);
        Assert.Equal(0, alone["flymq_cluster_leader_known"]);
        Assert.Equal(0, alone["flymq_cluster_group_members", OfGroup]);
        Assert.NotEmpty(alone.Of("flymq_consumer_group_lag"));
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task Any_node_has_the_audit_events_of_all_and_names_those_that_are_missing()
    {
        await using var cluster = await ClusterProcesses.StartAsync(Flags);
        var password = (await File.ReadAllTextAsync(Path.Combine(cluster[1].DataFolder, "admin-password"))).Trim();
        using var http = new HttpClient();
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue(
            "Basic",
            Convert.ToBase64String(Encoding.ASCII.GetBytes($"admin:{password}"))
        );
        Task<HttpResponseMessage> GetAsync(int id, string path) =>
            http.GetAsync($"http://127.0.0.1:{cluster[id].AdminPort}/api/v1/audit/{path}");
        async Task<JsonNode> JsonAsync(int id, string path) =>
            JsonNode.Parse(await (await GetAsync(id, path)).EnsureSuccessStatusCode().Content.ReadAsStringAsync())!;
        Task<ProgramRun> CliAsync(int id, string arguments, string known = "") =>
            ProgramRun.OfAsync(
                Path.Combine(FlyMQCli.Folder, "flymq-cli"),
                ["audit", .. arguments.Split(' '), "--data-dir", cluster[id].DataFolder],
                limit: Patience,
                environment: new Dictionary<string, string> { ["FLYMQ_ADMIN_PASSWORD"] = known }
            );
        async Task UntilEventsAsync(int asked, int node, string expected)
        {
            var found = "";
            await Until.TrueAsync(
                $"node {node} has the events {expected}",
                async () =>
                    (
                        found = string.Join(
                            ' ',
                            Texts(await JsonAsync(asked, $"export?type=cluster&resource=Broker:{node}"), "action")
                        )
                    ) == expected,
                Patience,
                () => found
            );
        }

        await Task.WhenAll(All.Select(id => UntilEventsAsync(1, id, "Unfence")));
        // A login is recorded by the node that was asked.
        foreach (var id in All)
        {
            Assert.Equal(id, (int?)(await JsonAsync(id, "head"))["node_id"]);
        }

        await cluster.Admin.CreateTopicsAsync(
            Enumerable.Range(0, 7).Select(i => new TopicSpecification { Name = $"t{i}" })
        );
        var end = $"end={DateTime.UtcNow.ToString("O", CultureInfo.InvariantCulture)}";
        var exported = await JsonAsync(2, $"export?{end}");
        Assert.Equal(All, exported.AsArray().Select(e => (int)e!["node_id"]!).Distinct().Order());
        Assert.Equal(Texts(exported, "timestamp").Order(StringComparer.Ordinal), Texts(exported, "timestamp"));
        Assert.Equal(
            Enumerable.Range(0, 7).Select(i => $"Topic:t{i}"),
            Texts(await JsonAsync(3, "export?type=topic.create"), "resource").Order(StringComparer.Ordinal)
        );
        foreach (var order in (string[])["asc", "desc"])
        {
            List<string> paged = [];
            var (cursor, turn) = ((long?)null, 0);
            do
            {
                var page = await JsonAsync(All[turn++ % 3], $"events?limit=3&order={order}&cursor={cursor}&{end}");
                Assert.Empty(page["missing_nodes"]!.AsArray());
                paged.AddRange(Texts(page["events"]!, "hash"));
                cursor = (long?)page["next"];
            } while (cursor is not null);
            Assert.Equal(
                order == "asc" ? Texts(exported, "hash") : Texts(exported, "hash").AsEnumerable().Reverse(),
                paged
            );
        }

        // A node that does not lead the quorum, so that no join or leave is in its own trail.
        var controller =
            (int)
                (await HealthAnswer.UntilOkAsync(cluster[1], "/health")).Json()["checks"]!["cluster"]![
                    "leader"
                ]!.ToString()[^1] - '0';
        var victim = All.Last(id => id != controller && id != 1);
        Assert.Equal(0, await cluster[victim].StopAsync());
        await UntilEventsAsync(controller, victim, "Unfence Shutdown");
        var lacking = await GetAsync(controller, "export?format=csv");
        Assert.Equal([$"{victim}"], lacking.Headers.GetValues("FlyMQ-Missing-Nodes"));
        Assert.Equal(
            [victim],
            (await JsonAsync(controller, "events"))["missing_nodes"]!.AsArray().Select(id => (int)id!)
        );
        var export = await CliAsync(controller, "export --type cluster.leave", password);
        Assert.Equal(
            (1, $"flymq-cli: The events of these nodes are missing, because they did not answer: {victim}\n"),
            (export.ExitCode, export.Error)
        );
        Assert.Equal([$"Broker:{victim}"], Texts(JsonNode.Parse(export.Output)!, "resource"));
        Assert.Contains(
            "only this node's events",
            (await CliAsync(victim, "list")).Succeeded().Error,
            StringComparison.Ordinal
        );

        await cluster[victim].StartAgainAsync();
        await UntilEventsAsync(victim, victim, "Unfence Shutdown Unfence");
        await cluster[victim].KillAsync();
        await UntilEventsAsync(controller, victim, "Unfence Shutdown Unfence Fence");
        Directory.Delete(cluster[victim].DataFolder, recursive: true);
        await cluster[victim].StartAgainAsync();
        await UntilEventsAsync(victim, victim, "Unfence Shutdown Unfence Fence Unfence");
        await UntilEventsAsync(victim, 1, "Unfence");
        Assert.Equal(
            ["Replace"],
            Texts(await JsonAsync(controller, $"export?type=audit.repair&node={victim}"), "action")
        );
        var verified = await CliAsync(victim, $"verify --url http://127.0.0.1:{cluster[victim].AdminPort}", password);
        Assert.Contains(
            "are LOST: the node has got a new data folder",
            verified.Succeeded().Output,
            StringComparison.Ordinal
        );
        var mixed = await CliAsync(controller, $"verify --url http://127.0.0.1:{cluster[victim].AdminPort}", password);
        Assert.Contains("Each node has a trail of its own", mixed.Error, StringComparison.Ordinal);
    }

    private static List<string> Texts(JsonNode events, string field) =>
        [.. events.AsArray().Select(e => (string)e![field]!)];

    private static double Sum(Scrape[] pages, string name, params (string, string)[] labels) =>
        pages.SelectMany(page => page.Values(name, labels)).Sum();

    /// <summary>The value of each partition, which exactly one node must have.</summary>
    private static double[] ByPartition(Scrape[] pages, string name, params (string, string)[] labels) =>
        [
            .. Enumerable
                .Range(0, 3)
                .Select(i =>
                    Assert.Single(
                        pages.SelectMany(page => page.Values(name, [.. labels, OfTopic, ("partition", $"{i}")]))
                    )
                ),
        ];

    private static Task<Scrape[]> ScrapeAsync(ClusterProcesses cluster, int[] ids) =>
        Task.WhenAll(ids.Select(id => Scrape.OfAsync(cluster[id].MetricsPort)));

    private static async Task<Scrape[]> UntilAsync(
        ClusterProcesses cluster,
        int[] ids,
        string what,
        Func<Scrape[], bool> holds
    )
    {
        Scrape[] pages = [];
        await Until.TrueAsync(
            what,
            async () => holds(pages = await ScrapeAsync(cluster, ids)),
            Patience,
            () =>
                string.Join(
                    '\n',
                    pages
                        .SelectMany(page => page.All())
                        .Where(s => s.Key.Contains("group_") || s.Key.Contains("_partitions"))
                )
        );
        return pages;
    }

    private static Task UntilPreferredAsync(ClusterProcesses cluster) =>
        cluster.UntilAsync("the preferred replicas lead", Topic, p =>
            p.Leader == p.Replicas[0] && p.InSyncReplicas.Length == 3
        );

    private static async Task ProduceAsync(ClusterProcesses cluster, int recordsOfPartition)
    {
        var config = new ProducerConfig { BootstrapServers = cluster.Bootstrap, EnableIdempotence = true };
        using var end = Librdkafka.DestroyAtEnd(
            new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build(),
            out var producer
        );
        await Task.WhenAll(
            from partition in Enumerable.Range(0, 3)
            from i in Enumerable.Range(0, recordsOfPartition)
            select producer.ProduceAsync(
                new TopicPartition(Topic, partition),
                new Message<Null, string> { Value = $"order {i}" }
            )
        );
    }

    /// <summary>
    /// Reads all records as a member, commits in the first partitions, and scrapes at once before it leaves.
    /// </summary>
    private static async Task<Scrape[]> ConsumeAsync(ClusterProcesses cluster, long[] committed)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = cluster.Bootstrap,
            GroupId = Group,
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        using var end = Librdkafka.DestroyAtEnd(
            new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, _) => { }).Build(),
            out var consumer
        );
        consumer.Subscribe(Topic);
        for (var i = 0; i < 3 * Records; i++)
        {
            Assert.NotNull(consumer.Consume(Patience));
        }

        consumer.Commit(committed.Select((offset, partition) => new TopicPartitionOffset(Topic, partition, offset)));
        var pages = await ScrapeAsync(cluster, All);
        consumer.Close();
        return pages;
    }
}
