using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Results;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.ApacheTools;

/// <summary>Apache Kafka's tools on a group of the consumer protocol (KIP-848).</summary>
[Trait("long", "clients")]
public sealed class ToolsConsumerProtocol(ToolProcess tools) : ToolTest(tools)
{
    internal override Task<BrokerProcess> OpenBrokerAsync() => BrokerProcess.StartAsync();

    [Fact]
    [Covers(Feature.GroupAdmin)]
    public async Task A_group_is_listed_described_reset_and_deleted_and_its_records_are_decoded()
    {
        var (topic, group) = (await NewTopicAsync(2), Unique("newer"));
        await ProduceAsync(topic, "a\nb\nc\n");
        Assert.Equal(
            3,
            (await ReadAsync(topic, 3, "--group", group, "--command-property", "group.protocol=consumer")).Count
        );
        Librdkafka.EnsureLoaded();
        var settings = new MemberSettings(group, topic);
        await using (var newer = new ConfluentMember(Broker.Address, settings with { HasConsumerProtocol = true }))
        {
            await Members.ShareAsync(2, newer);
            await using var classic = new ConfluentMember(Broker.Address, settings);
            await Members.ShareAsync(2, newer, classic);

            Assert.Equal(
                [group, "Consumer", "consumer"],
                (await RunAsync(Tool.Groups, "--list")).Succeeded().Row(group)
            );
            var state = (await RunAsync(Tool.ConsumerGroups, "--describe", "--group", group, "--state")).Succeeded();
            Assert.Equal(["range", "Stable", "2"], state.Row(group).TakeLast(3));
            var members = (
                await RunAsync(Tool.ConsumerGroups, "--describe", "--group", group, "--members", "--verbose")
            ).Succeeded();
            Assert.Equal(
                2,
                members.Lines.Count(line =>
                    line.Split(' ').Count(word => word.StartsWith($"{topic}:", StringComparison.Ordinal)) == 2
                )
            );
            await newer.DisposeAsync();
        }

        (
            await RunAsync(
                Tool.ConsumerGroups,
                "--reset-offsets",
                "--group",
                group,
                "--topic",
                topic,
                "--to-earliest",
                "--execute"
            )
        ).Succeeded();
        Assert.Equal(
            3,
            (await ReadAsync(topic, 3, "--group", group, "--command-property", "group.protocol=consumer")).Count
        );
        (await RunAsync(Tool.ConsumerGroups, "--delete", "--group", group)).Succeeded();
        Assert.DoesNotContain(group, (await RunAsync(Tool.ConsumerGroups, "--list")).Succeeded().Lines);

        Assert.SkipWhen(SuiteEnvironment.IsKafka, "The folder is FlyMQ's.");
        Assert.Equal(0, await Broker.StopAsync());
        var logs = Directory
            .GetFiles(Broker.DataFolder, "*.log", SearchOption.AllDirectories)
            .Where(log => log.Contains("__consumer_offsets", StringComparison.Ordinal));
        var dump = (
            await ToolProcess.RunAloneAsync(Tool.DumpLog, "--offsets-decoder", "--files", string.Join(',', logs))
        )
            .Succeeded()
            .Output;
        string[] decoded =
        [
            "\"metadataHash\"",
            "\"assignmentEpochs\":[",
            "\"assignmentTimestamp\"",
            "\"sessionTimeoutMs\":6000,\"supportedProtocols\":[{\"name\":\"range\"",
        ];
        Assert.All(decoded, field => Assert.Contains(field, dump, StringComparison.Ordinal));
        Assert.DoesNotContain("Error at offset", dump, StringComparison.Ordinal);
    }
}
