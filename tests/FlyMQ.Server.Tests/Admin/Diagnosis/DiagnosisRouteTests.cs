using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Diagnosis;

[Collection(nameof(SharedBroker))]
public sealed class DiagnosisRouteTests(SharedBroker shared)
{
    private readonly Api _api = shared.Api;

    [Fact]
    public async Task A_group_is_healthy_until_its_member_leaves_and_is_then_told_when_retention_comes()
    {
        Dictionary<string, string> threeHours = new() { ["retention.ms"] = $"{3 * 3_600_000}" };
        await _api.AskAsync<CreatedTopic>("POST topics", new CreateTopic("deserted", 1, Configs: threeHours));
        await shared.Kafka.ProduceAsync("deserted", [(0, SharedBroker.Epoch, null, "read")]);
        using var consumer = shared.Kafka.Consumer("deserter");
        consumer.Subscribe("deserted");
        consumer.Commit(consumer.Consume(Kafka.Patience));

        var healthy = await _api.GetAsync<GroupDiagnosis>("groups/deserter/why");
        Assert.Equal(("ok", "The group is not late: it has committed all records."), (healthy.Status, healthy.Summary));
        Assert.Empty(healthy.Causes.Concat(healthy.Warnings));

        consumer.Close();
        await shared.Kafka.ProduceAsync("deserted", [(0, SharedBroker.Epoch, null, "unread")]);
        var late = await _api.UntilAsync<GroupDiagnosis>("groups/deserter/why", d => d.Warnings.Count > 0);

        var (cause, warning) = (Assert.Single(late.Causes), Assert.Single(late.Warnings));
        Assert.Equal(("late", "no_members", "retention"), (late.Status, cause.Reason, warning.Reason));
        Assert.StartsWith(
            "1 record has waited in partition 0 of deserted for ",
            cause.Evidence[0],
            StringComparison.Ordinal
        );
        Assert.StartsWith(
            "The last member, reader-of-deserter on 127.0.0.1, left ",
            cause.Evidence[1],
            StringComparison.Ordinal
        );
        Assert.Equal(["The first of them is at offset 1."], warning.Evidence);
        Assert.InRange(
            warning.Deadline!.Value.ToUnixTimeMilliseconds() - SharedBroker.Epoch - (3 * 3_600_000),
            -1000,
            60_000
        );
    }

    [Fact]
    public async Task A_group_is_warned_of_records_that_were_deleted_before_it_read_them()
    {
        await shared.CreateAsync("overtaken", 1);
        await shared.Kafka.ProduceAsync("overtaken", Enumerable.Repeat((0, SharedBroker.Epoch, (string?)null, "x"), 5));
        await shared.Kafka.CommitAsync("overtaken", "overtaken", 1);
        await _api.AskAsync<PurgeResult>("POST topics/overtaken/purge", """{"before_offset": 4}""");

        var diagnosis = await _api.GetAsync<GroupDiagnosis>("groups/overtaken/why");

        var warning = Assert.Single(diagnosis.Warnings, w => w.Reason == "records_deleted");
        Assert.Contains("deleted up to 3 records", warning.Summary, StringComparison.Ordinal);
        Assert.Equal(
            ["In partition 0 of overtaken the group's offset is 1, and the log starts at 4."],
            warning.Evidence
        );
    }

    [Fact]
    [Trait("long", "diagnosis")]
    public async Task A_group_whose_coordinator_is_offline_is_told_the_node_that_it_waits_for()
    {
        await using var cluster = new LocalNodes();
        await cluster.StartAsync([1, 2, 3], _ => [("offsets.topic_replication_factor", "1")]);
        using var first = new Api(cluster[1].AdminPort);
        await first.AskAsync<CreatedTopic>("POST topics", new CreateTopic("orphaned", 1));
        await first.AskAsync<ResetResult>("POST groups/orphan/reset", new ResetOffsets("earliest", [new("orphaned")]));
        var coordinator = (await first.GetAsync<GroupDetail>("groups/orphan")).Group.Coordinator;
        using var other = new Api(cluster[1 + (coordinator % 3)].AdminPort);
        await cluster.StopAsync(coordinator);
        await other.UntilAsync<ClusterInfo>("cluster", c => c.OfflinePartitions > 0);

        var cause = Assert.Single((await other.GetAsync<GroupDiagnosis>("groups/orphan/why")).Causes);

        Assert.StartsWith("The partition that stores the group is offline", cause.Summary, StringComparison.Ordinal);
        Assert.Matches($@"^Partition \d+ of __consumer_offsets waits for node {coordinator}\.$", cause.Evidence[0]);
    }

    [Fact]
    public async Task A_user_learns_nothing_of_a_topic_that_is_hidden_from_it()
    {
        await shared.CreateAsync("classified", 1);
        await shared.Kafka.ProduceAsync("classified", [(0, SharedBroker.Epoch, null, "secret")]);
        await shared.Kafka.CommitAsync("agents", "classified", 0);
        await _api.ChangeAsync("PUT users/wanda", new SetPassword(Api.Password));
        using var wanda = new Api(shared.Broker.AdminPort, "wanda");
        await wanda.RefusesAsync("GET groups/agents/why", null, 403, "GROUP_AUTHORIZATION_FAILED");
        await _api.AskAsync<AclChange>("POST acls", new CreateAcls([new("User:wanda", "Group", "agents", "Describe")]));

        var hers = await wanda.GetAsync<GroupDiagnosis>("groups/agents/why");

        Assert.Equal(("unclear", "hidden_topics"), (hers.Status, Assert.Single(hers.Warnings).Reason));
        Assert.DoesNotContain("classified", System.Text.Json.JsonSerializer.Serialize(hers), StringComparison.Ordinal);
        await _api.RefusesAsync("GET groups/no-such/why", null, 404, "GROUP_ID_NOT_FOUND");
    }
}
