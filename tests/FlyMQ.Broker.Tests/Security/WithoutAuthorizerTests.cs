using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Quotas;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>A broker without an authorizer answers as Apache Kafka does without one: everything is allowed, and there are no rules to change.</summary>
public sealed class WithoutAuthorizerTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const int NotAsked = int.MinValue, OfTopic = 3576, OfCluster = 8096, OfGroup = 3400;

    [Theory]
    [InlineData(false, NotAsked, NotAsked)]
    [InlineData(true, OfTopic, OfCluster)]
    public async Task Metadata_tells_every_operation_of_topic_and_cluster_to_a_client_that_asks(bool asked, int ofTopic, int ofCluster)
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync($"operations-{asked}");
        var request = new MetadataRequest { Topics = [new() { Name = $"operations-{asked}" }], IncludeTopicAuthorizedOperations = asked };
        Assert.Equal(ofTopic, Assert.Single((await client.AskAsync(request)).Topics).TopicAuthorizedOperations);

        // Versions 8 to 10 tell it of the cluster too; DescribeCluster does since.
        request.IncludeClusterAuthorizedOperations = asked;
        Assert.Equal(ofCluster, (await client.AskAsync(request, 10)).ClusterAuthorizedOperations);
        Assert.Equal(ofCluster, (await client.AskAsync(new DescribeClusterRequest { IncludeClusterAuthorizedOperations = asked })).ClusterAuthorizedOperations);
    }

    [Fact]
    public async Task DescribeTopicPartitions_tells_every_operation_of_a_topic_unasked()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("partitions");
        var response = await client.AskAsync(new DescribeTopicPartitionsRequest { Topics = [new() { Name = "partitions" }, new() { Name = "unknown" }] });
        Assert.Equal([("partitions", OfTopic), ("unknown", OfTopic)], response.Topics.Select(t => (t.Name!, t.TopicAuthorizedOperations)));
    }

    [Fact]
    public async Task DescribeGroups_tells_every_operation_of_a_group_to_a_client_that_asks()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("read");
        await client.CommitAsync("readers", "read", 1);
        async Task<int> AskAsync(bool asked) => Assert.Single((await client.AskAsync(new DescribeGroupsRequest { Groups = ["readers"], IncludeAuthorizedOperations = asked })).Groups).AuthorizedOperations;
        Assert.Equal((NotAsked, OfGroup), (await AskAsync(false), await AskAsync(true)));
    }

    [Theory]
    [InlineData("user", ErrorCode.None)]
    [InlineData("ip", ErrorCode.None)]
    [InlineData("planet", ErrorCode.UnsupportedVersion)]
    public async Task Quotas_of_a_kind_that_does_not_exist_are_refused(string kind, ErrorCode expected)
    {
        await using var client = await broker.ConnectAsync();
        Assert.Equal(expected, (await client.AskAsync(new DescribeClientQuotasRequest { Components = [new() { EntityType = kind, MatchType = 2 }] })).ErrorCode);
    }

    [Fact]
    public async Task Access_rules_are_refused_one_by_one_because_security_is_disabled()
    {
        await using var client = await broker.ConnectAsync();
        var created = await client.AskAsync(new CreateAclsRequest { Creations = [Rule("a"), Rule("b")] });
        Assert.Equal([ErrorCode.SecurityDisabled, ErrorCode.SecurityDisabled], created.Results.Select(r => r.ErrorCode));
        var deleted = await client.AskAsync(new DeleteAclsRequest { Filters = [new() { ResourceTypeFilter = 1, Operation = 1, PermissionType = 1 }] });
        Assert.Equal((ErrorCode.SecurityDisabled, 0), Assert.Single(deleted.FilterResults) is var result ? (result.ErrorCode, result.MatchingAcls.Count) : default);
    }

    private static CreateAclsRequest.AclCreation Rule(string topic) => new() { ResourceType = 2, ResourceName = topic, Principal = "User:anna", Host = "*", Operation = 3, PermissionType = 3 };
}
