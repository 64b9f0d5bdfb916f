using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Results;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.Cluster;

/// <summary>
/// Real clients with <c>group.protocol=consumer</c> read while records keep coming. They commit before they give a
/// partition up, so a record that is read twice shows a second owner or a lost commit.
/// </summary>
[Trait("long", "cluster")]
public sealed class ConsumerProtocolUnderLoad
{
    private const string Topic = "orders",
        Group = "billing";
    private const int Partitions = 6,
        Keys = 12;

    private static readonly MemberSettings Classic = new(Group, Topic) { SessionTimeoutMs = 45_000, AutoCommit = true };
    private static readonly MemberSettings Newer = Classic with { Assignor = "uniform", HasConsumerProtocol = true };

    [Fact]
    public Task Both_clients_read_each_record_once_through_a_rolling_restart_and_a_kill() =>
        UnderLoadAsync(
            async (cluster, join) =>
            {
                IMember[] members =
                [
                    await join(ClientColumns.Confluent, Newer),
                    await join(ClientColumns.JavaClient, Newer),
                ];
                await Members.ShareAsync(Partitions, members);
                // Each node coordinates the group at some time, so both kinds of end hit a coordinator.
                foreach (var kills in (bool[])[false, true])
                {
                    foreach (var node in cluster.Nodes)
                    {
                        await (kills ? node.KillAsync() : node.StopAsync());
                        await ReadMoreAsync(members);
                        await node.StartAgainAsync();
                        await cluster.UntilInSyncAsync(Topic);
                        await cluster.UntilInSyncAsync("__consumer_offsets");
                    }
                }

                await Members.ShareAsync(Partitions, [.. members, await join(ClientColumns.Confluent, Newer)]);
            }
        );

    [Theory]
    [InlineData(ClientColumns.Confluent, ClientColumns.JavaClient, "cooperative-sticky")]
    [InlineData(ClientColumns.JavaClient, ClientColumns.Confluent, "range")]
    public Task A_group_goes_from_classic_to_new_and_back(string first, string second, string assignor) =>
        UnderLoadAsync(
            async (cluster, join) =>
            {
                async Task UntilAsync(string type, params IMember[] members)
                {
                    await Until.TrueAsync($"the group is a stable {type} group", async () =>
                        (await cluster.Admin.ListConsumerGroupsAsync()).Valid.Exists(g =>
                            $"{g.State} {g.Type}" == $"Stable {type}"
                        )
                    );
                    await Members.ShareAsync(Partitions, members);
                    await ReadMoreAsync(members);
                }

                var classic = Classic with { Assignor = assignor };
                var a = await join(first, classic);
                await UntilAsync("Classic", a);
                var b = await join(second, Newer);
                await UntilAsync("Consumer", a, b);
                var c = await join(first, Newer);
                await UntilAsync("Consumer", a, b, c);
                await a.DisposeAsync();
                await UntilAsync("Consumer", b, c);

                var d = await join(second, classic);
                await UntilAsync("Consumer", b, c, d);
                await b.DisposeAsync();
                await c.DisposeAsync();
                await UntilAsync("Classic", d);
            }
        );

    private static Task ReadMoreAsync(params IMember[] members) =>
        Task.WhenAll(members.Select(member => Members.ReadAsync(member.Records.Count + Keys, member)));

    private static async Task UnderLoadAsync(
        Func<ClusterProcesses, Func<string, MemberSettings, Task<IMember>>, Task> story
    )
    {
        ClientFactory.Require(ClientColumns.JavaClient);
        await using var cluster = await ClusterProcesses.StartAsync(new Dictionary<string, string> { });
        await cluster.CreateTopicAsync(Topic, Partitions);
        await using var confluent = ClientFactory.Open(ClientColumns.Confluent, cluster.Bootstrap);
        await using var java = ClientFactory.Open(ClientColumns.JavaClient, cluster.Bootstrap);
        await using var producer = await confluent.OpenProducerAsync(new ProducerSettings { Idempotent = true });
        List<IMember> members = [];
        var told = story(cluster, async (client, settings) =>
        {
            members.Add(await (client == ClientColumns.Confluent ? confluent : java).JoinAsync(settings));
            return members[^1];
        });
        try
        {
            var sent = 0;
            for (; !told.IsCompleted; sent += Keys)
            {
                var records = Enumerable
                    .Range(sent, Keys)
                    .Select(n => TestRecord.Of($"k{n % Keys}", $"{n}") with { Partition = n % Partitions });
                await producer.SendAsync(Topic, [.. records]);
                await Task.Delay(20);
            }

            await told;
            List<TestRecord> Read() =>
                [.. members.SelectMany(member => member.Records).OrderBy(record => record.Offset)];
            await Until.TrueAsync("everything is read", () =>
                Read().DistinctBy(record => record.ValueText).Count() == sent
            );
            RecordAudit.AssertExactlyOnceInOrder(Read(), sent, Keys);
        }
        finally
        {
            await Task.WhenAny(told);
            await Task.WhenAll(members.Select(member => member.DisposeAsync().AsTask()));
        }
    }
}
