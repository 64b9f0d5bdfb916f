using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Results;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.Cluster;

/// <summary>Real clients produce, consume in a group and commit, while each node is stopped and started in turn.</summary>
public sealed class RollingRestart
{
    private const string Topic = "orders";
    private const string Group = "billing";
    private const int Partitions = 6;
    private const int Keys = 12;

    [Fact]
    [Trait("long", "cluster")]
    public Task Librdkafka_sees_no_error() => RunAsync(ClientColumns.Confluent, idempotent: true);

    [Fact]
    [Trait("long", "cluster")]
    public Task The_Java_client_sees_no_error() => RunAsync(ClientColumns.JavaClient, idempotent: true);

    // Its idempotent mode loses records after a retry (docs/clients.md), so it may store some twice here.
    // It joins its group again when the coordinator moves, so a commit from outside its loop can have an old generation.
    [Fact]
    [Trait("long", "cluster")]
    public Task Kafkajs_sees_no_error() => RunAsync(ClientColumns.KafkaJs, idempotent: false, autoCommit: true);

    private static async Task RunAsync(string name, bool idempotent, bool autoCommit = false)
    {
        ClientFactory.Require(name);
        await using var cluster = await ClusterProcesses.StartAsync();
        await cluster.CreateTopicAsync(Topic, Partitions);
        await using var client = ClientFactory.Open(name, cluster.Bootstrap);
        await using var member = await client.JoinAsync(
            new MemberSettings(Group, Topic) { SessionTimeoutMs = 30_000, AutoCommit = autoCommit }
        );
        await using var producer = await client.OpenProducerAsync(new ProducerSettings { Idempotent = idempotent });
        await Members.ShareAsync(Partitions, member);
        var sent = 0;
        async Task SendAndCommitAsync()
        {
            // In a retry kafkajs skips the nodes that have answered, even if a partition has moved to one of them.
            foreach (var numbers in Enumerable.Range(sent, Keys).Chunk(name == ClientColumns.KafkaJs ? 1 : Keys))
            {
                await producer.SendAsync(Topic, [.. numbers.Select(n => TestRecord.Of($"k{n % Keys}", $"{n}"))]);
            }

            sent += Keys;
            member.ThrowIfBroken();
            if (!autoCommit && member.Records.Count > 0)
            {
                await member.CommitAsync();
            }
        }

        await SendAndCommitAsync();
        var restarts = RestartEachAsync(cluster);
        try
        {
            while (!restarts.IsCompleted)
            {
                await SendAndCommitAsync();
                await Task.Delay(20);
            }
        }
        finally
        {
            await restarts;
        }

        await Until.TrueAsync(
            "the member has read everything",
            () => Distinct(member).Count == sent,
            describe: () => Missing(member, sent)
        );
        if (!autoCommit)
        {
            await member.CommitAsync();
        }

        RecordAudit.AssertExactlyOnceInOrder(idempotent ? Read(member) : Distinct(member), sent, Keys);
        await Until.TrueAsync("the group has committed what the member has read", async () =>
            Read(member)
                .GroupBy(r => r.Partition!.Value)
                .Select(p => (p.Key, p.Max(r => r.Offset) + 1))
                .Order()
                .SequenceEqual((await client.CommittedAsync(Group, Topic)).Select(p => (p.Key, p.Value)).Order())
        );
    }

    private static List<TestRecord> Read(IMember member) =>
        [.. member.Records.DistinctBy(record => (record.Partition, record.Offset))];

    private static List<TestRecord> Distinct(IMember member)
    {
        member.ThrowIfBroken();
        return [.. member.Records.DistinctBy(record => record.ValueText)];
    }

    private static string Missing(IMember member, int sent) =>
        $"of {sent}; missing: "
        + string.Join(
            ' ',
            Enumerable.Range(0, sent).Select(n => $"{n}").Except(member.Records.Select(r => r.ValueText)).Take(50)
        );

    private static async Task RestartEachAsync(ClusterProcesses cluster)
    {
        foreach (var node in cluster.Nodes)
        {
            Assert.Equal(0, await node.StopAsync());
            await node.StartAgainAsync();
            await cluster.UntilInSyncAsync(Topic);
            await cluster.UntilInSyncAsync("__consumer_offsets");
        }
    }
}
