using System.Collections.Immutable;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Replication.Local;

namespace FlyMQ.Broker.Tests.Topics;

public sealed class InternalTopicsTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const string Offsets = "__consumer_offsets";

    [Theory]
    [InlineData("max.message.bytes", "0")]
    [InlineData("max.message.bytes", "16777217")]
    [InlineData("cleanup.policy", "delete")]
    [InlineData("cleanup.policy", "compact,delete")]
    [InlineData("message.timestamp.before.max.ms", "0")]
    [InlineData("message.timestamp.after.max.ms", "0")]
    [InlineData("min.insync.replicas", "2")]
    public async Task Committed_offsets_refuse_a_configuration_that_would_lose_them(string key, string value)
    {
        await using var client = await broker.ConnectAsync();
        await client.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = ["readers"] });
        var response = await client.AskAsync(new IncrementalAlterConfigsRequest { Resources = [new() { ResourceType = 2, ResourceName = Offsets, Configs = [new() { Name = key, Value = value }] }] });
        var refused = Assert.Single(response.Responses);
        Assert.Equal(ErrorCode.InvalidConfig, refused.ErrorCode);
        Assert.StartsWith($"{key} is {value}; accepted for {Offsets}: ", refused.ErrorMessage, StringComparison.Ordinal);
    }

    [Fact]
    public void Limit_of_message_sizes_that_was_set_before_is_kept_and_holds_for_a_groups_state_up_to_the_maximum()
    {
        var large = ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal).Add("cleanup.policy", "compact").Add("max.message.bytes", "100000000");
        Assert.Null(InternalTopics.Problem(Offsets, large.Add("segment.bytes", "2000000"), large, 1));
        Assert.StartsWith(
            $"max.message.bytes is 200000000; accepted for {Offsets}: 1048588 to 16777216, ",
            InternalTopics.Problem(Offsets, large.SetItem("max.message.bytes", "200000000"), large, 1), StringComparison.Ordinal);

        // Large messages of all topics are set like this.
        var config = new ConfigResolver(1, new Dictionary<string, string> { ["message.max.bytes"] = "100000000" }).TopicConfig(ClusterImage.Empty, null);
        Assert.Equal((16_777_216, 100_000_000), (TopicConfigMapping.RulesOf(config, isInternal: true).MaxMessageBytes, TopicConfigMapping.RulesOf(config, isInternal: false).MaxMessageBytes));
    }

    [Fact]
    public async Task Committed_offsets_refuse_more_partitions()
    {
        await using var client = await broker.ConnectAsync();
        await client.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = ["readers"] });
        var refused = Assert.Single((await client.AskAsync(new CreatePartitionsRequest { Topics = [new() { Name = Offsets, Count = 5 }], TimeoutMs = 10_000 })).Results);
        Assert.Equal(ErrorCode.InvalidPartitions, refused.ErrorCode);
        Assert.Contains("committed offsets", refused.ErrorMessage, StringComparison.Ordinal);
    }

    /// <summary>A topic whose name collided with that of the offsets kept all groups of a new broker from finding their coordinator.</summary>
    [Theory]
    [InlineData("__transaction_state")]
    [InlineData("..transaction.state")]
    [InlineData("__consumer.offsets")]
    public async Task A_client_cannot_take_the_name_of_a_topic_that_the_brokers_need(string name)
    {
        await using var client = await broker.ConnectAsync();
        var refused = Assert.Single((await client.AskAsync(new CreateTopicsRequest { Topics = [new() { Name = name, NumPartitions = 1, ReplicationFactor = 1 }] })).Topics);
        Assert.Equal(ErrorCode.InvalidTopicException, refused.ErrorCode);
        var asked = Assert.Single((await client.AskAsync(new MetadataRequest { Topics = [new() { Name = name }], AllowAutoTopicCreation = true })).Topics);
        Assert.NotEqual(ErrorCode.None, asked.ErrorCode);
        Assert.Null(broker.Metadata.Image.TopicOrNull(name));
    }
}
