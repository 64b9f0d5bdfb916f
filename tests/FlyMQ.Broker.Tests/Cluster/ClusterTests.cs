using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Cluster;

public sealed class ClusterTests(TestBroker broker) : IClassFixture<TestBroker>
{
    [Theory]
    [InlineData(1, ErrorCode.None)]
    [InlineData(2, ErrorCode.MismatchedEndpointType)]
    [InlineData(3, ErrorCode.UnsupportedEndpointType)]
    [InlineData(0, ErrorCode.UnsupportedEndpointType)]
    public async Task A_listener_of_brokers_describes_brokers(sbyte endpointType, ErrorCode expected)
    {
        await using var client = await broker.ConnectAsync();
        var response = await client.AskAsync(new DescribeClusterRequest { EndpointType = endpointType });
        // Also a refusal comes from a listener of brokers, as in Kafka.
        Assert.Equal((expected, (sbyte)1), (response.ErrorCode, response.EndpointType));
        Assert.Equal(expected == ErrorCode.None ? [TestBroker.NodeId] : [], response.Brokers.Select(b => b.BrokerId));
    }

    [Fact]
    public async Task Metadata_and_DescribeCluster_return_the_same_cluster_id()
    {
        await using var client = await broker.ConnectAsync();
        var metadata = await client.AskAsync(new MetadataRequest { Topics = [] });
        Assert.Equal(broker.Metadata.Image.ClusterIdText, metadata.ClusterId);
        Assert.Equal((metadata.ClusterId, metadata.ControllerId), (await client.AskAsync(new DescribeClusterRequest())) is var cluster ? (cluster.ClusterId, cluster.ControllerId) : default);
    }

    [Fact]
    public async Task Election_for_all_partitions_names_only_those_that_need_one()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("led");
        var all = await client.AskAsync(new ElectLeadersRequest { TopicPartitions = null });
        Assert.Equal((ErrorCode.None, 0), (all.ErrorCode, all.ReplicaElectionResults.Count));
        Assert.Equal(ErrorCode.InvalidRequest, (await client.AskAsync(new ElectLeadersRequest { ElectionType = 9, TopicPartitions = null })).ErrorCode);
    }

    [Fact]
    public async Task An_election_that_changes_nothing_leaves_no_trace_in_the_metadata()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("settled");
        var before = broker.Metadata.CommitIndex;
        var response = await client.AskAsync(new ElectLeadersRequest
        {
            TopicPartitions = [new() { Topic = "nowhere", Partitions = [.. Enumerable.Repeat(7, 10_000), .. Enumerable.Range(0, 3)] }, new() { Topic = "settled", Partitions = [0] }],
        });
        var results = response.ReplicaElectionResults.ToDictionary(r => r.Topic, r => r.PartitionResult.Select(p => (p.PartitionId, p.ErrorCode)).Order().ToArray());
        Assert.Equal([.. new[] { 0, 1, 2, 7 }.Select(p => (p, ErrorCode.UnknownTopicOrPartition))], results["nowhere"]);
        Assert.Equal([(0, ErrorCode.ElectionNotNeeded)], results["settled"]);
        Assert.Equal(before, broker.Metadata.CommitIndex);
    }

    [Fact]
    public async Task A_broker_that_is_gone_is_unregistered_and_the_one_that_answers_is_not()
    {
        await using var client = await broker.ConnectAsync();
        await broker.Metadata.ProposeAsync(new RegisterBroker(Guid.NewGuid(), 42, Guid.NewGuid(), [], null, StartFenced: false));
        async Task<ErrorCode> UnregisterAsync(int id) => (await client.AskAsync(new UnregisterBrokerRequest { BrokerId = id })).ErrorCode;

        Assert.Equal(ErrorCode.None, await UnregisterAsync(42));
        Assert.Equal([TestBroker.NodeId], (await client.AskAsync(new DescribeClusterRequest())).Brokers.Select(b => b.BrokerId));
        Assert.Equal(ErrorCode.BrokerIdNotRegistered, await UnregisterAsync(42));
        Assert.Equal(ErrorCode.InvalidRequest, await UnregisterAsync(TestBroker.NodeId));
    }

    [Fact]
    public async Task DescribeLogDirs_returns_all_partitions_or_the_requested_ones()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("folders", partitions: 3);
        await client.AppendAsync("folders", Batches.OfSize(10_000), partition: 1);
        var all = Assert.Single((await client.AskAsync(new DescribeLogDirsRequest { Topics = null })).Results);
        var sizes = Assert.Single(all.Topics, t => t.Name == "folders").Partitions.ToDictionary(p => p.PartitionIndex, p => p.PartitionSize);
        Assert.Equal((3, 0L, true, 0L), (sizes.Count, sizes[0], sizes[1] > 10_000, sizes[2]));
        Assert.InRange(all.UsableBytes, 1, all.TotalBytes);

        var some = Assert.Single((await client.AskAsync(new DescribeLogDirsRequest { Topics = [new() { Topic = "folders", Partitions = [1, 9] }] })).Results);
        Assert.Equal([1], Assert.Single(some.Topics).Partitions.Select(p => p.PartitionIndex));
    }

    [Fact]
    public async Task Resources_with_a_configuration_are_listed_by_type()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("listed");
        async Task<ListConfigResourcesResponse> ListAsync(params sbyte[] types) => await client.AskAsync(new ListConfigResourcesRequest { ResourceTypes = [.. types] });

        Assert.Contains((await ListAsync(2)).ConfigResources, r => r is { ResourceName: "listed", ResourceType: 2 });
        var brokers = await ListAsync(4);
        Assert.Equal([("7", (sbyte)4)], brokers.ConfigResources.Select(r => (r.ResourceName, r.ResourceType)));
        Assert.Equal(ErrorCode.UnsupportedVersion, (await ListAsync(2, 99)).ErrorCode);
        // Client metrics are all that version 0 knows.
        Assert.Empty((await client.AskAsync(new ListConfigResourcesRequest(), 0)).ConfigResources);
    }
}
