using System.Collections.Immutable;
using FlyMQ.Broker.Tests.Authorization;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Groups;

/// <summary>The parts of KIP-848 that the handlers decide: rights, patterns and keys.</summary>
public sealed class ConsumerGroupApisTests(GuardedBroker broker) : IClassFixture<GuardedBroker>
{
    [Fact]
    public async Task A_pattern_matches_the_topics_that_its_client_may_describe_now()
    {
        await using var admin = await ConnectAsync("patterned");
        await admin.CreateAsync("seen-1");
        await admin.CreateAsync("seen-2");
        await AllowAsync(admin, AclResourceType.Group, "patterned", AclOperation.Read);
        await AllowAsync(admin, AclResourceType.Topic, "seen-1", AclOperation.Describe);
        await using var client = await Client.ConnectAsync(broker.Address, GuardedBroker.Stranger);
        var request = Join("patterned");
        request.SubscribedTopicNames = ["seen-2"];
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, (await client.AskAsync(request)).ErrorCode);

        (request.SubscribedTopicNames, request.SubscribedTopicRegex) = ([], "seen-.");
        Assert.Single((await client.AskAsync(request)).Assignment!.TopicPartitions);

        await AllowAsync(admin, AclResourceType.Topic, "seen-2", AclOperation.Describe);
        await UntilAssignedAsync(client, request, topics: 2);
        await admin.CreateAsync("seen-3");
        await UntilAssignedAsync(admin, request, topics: 3);

        var describe = new ConsumerGroupDescribeRequest { GroupIds = ["patterned"] };
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, (await client.AskAsync(describe)).Groups[0].ErrorCode);
        var member = (await admin.AskAsync(describe)).Groups[0].Members.Single();
        Assert.Equal(["seen-1", "seen-2", "seen-3"], member.TargetAssignment.TopicPartitions.Select(t => t.TopicName));
    }

    [Fact]
    public async Task A_pattern_keeps_no_rights_of_a_member_that_has_left()
    {
        await using var admin = await ConnectAsync("inherited");
        var open = await admin.CreateAsync("left-open");
        await admin.CreateAsync("left-secret");
        await AllowAsync(admin, AclResourceType.Group, "inherited", AclOperation.Read);
        await AllowAsync(admin, AclResourceType.Topic, "left-open", AclOperation.Describe);
        await using var client = await Client.ConnectAsync(broker.Address, GuardedBroker.Stranger);
        var (first, second) = (Join("inherited"), Join("inherited"));
        (first.SubscribedTopicRegex, second.SubscribedTopicRegex, second.MemberId) = ("left-.*", "left-.*", "second");
        await UntilAssignedAsync(admin, first, topics: 2);
        await client.AskAsync(second);

        first.MemberEpoch = -1;
        Assert.Equal(ErrorCode.None, (await admin.AskAsync(first)).ErrorCode);

        List<Guid> assigned = [];
        await Until.TrueAsync(
            async () =>
            {
                assigned = (await client.AskAsync(second)).Assignment!.TopicPartitions.ConvertAll(t => t.TopicId);
                return assigned.Count > 0;
            },
            "the second member takes over"
        );
        Assert.Equal([open], assigned);
    }

    [Fact]
    public async Task A_member_is_refused_once_it_may_not_describe_a_topic_that_it_has_named()
    {
        await using var admin = await ConnectAsync("revoked");
        await admin.CreateAsync("named");
        var right = GuardedBroker.Allow(GuardedBroker.Stranger, AclOperation.Read, AclResourceType.Topic, "named");
        await broker.AddAsync(right, right with { ResourceType = AclResourceType.Group, ResourceName = "revoked" });
        await using var client = await Client.ConnectAsync(broker.Address, GuardedBroker.Stranger);
        var request = Join("revoked");
        request.SubscribedTopicNames = ["named"];
        request.MemberEpoch = (await client.AskAsync(request)).MemberEpoch;
        request.SubscribedTopicNames = null;
        Assert.Equal(ErrorCode.None, (await client.AskAsync(request)).ErrorCode);

        await broker.AddAsync(right with { Operation = AclOperation.All, Permission = AclPermission.Deny });

        Assert.Equal(ErrorCode.TopicAuthorizationFailed, (await client.AskAsync(request)).ErrorCode);
    }

    [Fact]
    public async Task A_wrong_pattern_makes_no_group()
    {
        await using var client = await ConnectAsync("unborn");
        var request = Join("unborn");
        request.SubscribedTopicRegex = "(?!a).*";

        Assert.Equal(ErrorCode.InvalidRegularExpression, (await client.AskAsync(request)).ErrorCode);
        Assert.DoesNotContain((await client.AskAsync(new ListGroupsRequest())).Groups, group =>
            group.GroupId == "unborn"
        );
    }

    [Fact]
    public async Task A_groups_own_heartbeat_interval_holds_within_the_brokers_limits()
    {
        const sbyte Group = 32;
        await using var client = await ConnectAsync("slow");
        async Task<(ErrorCode, int)> SetAsync(string value)
        {
            var altered = await client.AskAsync(
                new IncrementalAlterConfigsRequest
                {
                    Resources =
                    [
                        new()
                        {
                            ResourceType = Group,
                            ResourceName = "slow",
                            Configs = [new() { Name = "consumer.heartbeat.interval.ms", Value = value }],
                        },
                    ],
                }
            );
            return (altered.Responses[0].ErrorCode, (await client.AskAsync(Join("slow"))).HeartbeatIntervalMs);
        }

        Assert.Equal((ErrorCode.InvalidConfig, 500), await SetAsync("15001"));
        Assert.Equal((ErrorCode.None, 15_000), await SetAsync("15000"));
    }

    [Fact]
    public async Task A_member_joins_before_the_upgrade_is_final()
    {
        await using var upgraded = new UpgradedBroker();
        await upgraded.InitializeAsync();
        await using var client = await upgraded.ConnectAsync();

        await client.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = ["early"] });
        await Until.TrueAsync(
            async () => (await client.AskAsync(Join("early"))).ErrorCode == ErrorCode.None,
            "the member joins"
        );
        var raise = new UpdateFeaturesRequest
        {
            FeatureUpdates = [new() { Feature = MetadataVersions.Feature, MaxVersionLevel = MetadataVersions.Latest }],
        };

        Assert.Equal(ErrorCode.None, (await client.AskAsync(raise)).ErrorCode);
        Assert.Equal(MetadataVersions.Latest, MetadataVersions.Of(upgraded.Metadata.Image));
    }

    private static ConsumerGroupHeartbeatRequest Join(string group) =>
        new()
        {
            GroupId = group,
            MemberId = "m",
            RebalanceTimeoutMs = 60_000,
            SubscribedTopicNames = [],
            TopicPartitions = [],
        };

    private static Task UntilAssignedAsync(Client client, ConsumerGroupHeartbeatRequest request, int topics) =>
        Until.TrueAsync(
            async () => (await client.AskAsync(request)).Assignment!.TopicPartitions.Count == topics,
            $"{topics} topics are assigned"
        );

    private static async Task AllowAsync(Client admin, AclResourceType type, string name, AclOperation operation)
    {
        var created = await admin.AskAsync(
            new CreateAclsRequest
            {
                Creations =
                [
                    new()
                    {
                        ResourceType = (sbyte)type,
                        ResourceName = name,
                        Principal = "User:*",
                        Host = $"{GuardedBroker.Stranger}",
                        Operation = (sbyte)operation,
                        PermissionType = (sbyte)AclPermission.Allow,
                    },
                ],
            }
        );
        Assert.Equal(ErrorCode.None, created.Results[0].ErrorCode);
    }

    /// <summary>Returns once the group's shard answers.</summary>
    private async Task<Client> ConnectAsync(string group)
    {
        var client = await broker.ConnectAsync();
        await client.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = [group] });
        var describe = new ConsumerGroupDescribeRequest { GroupIds = [group] };
        await Until.TrueAsync(
            async () => (await client.AskAsync(describe)).Groups[0].ErrorCode == ErrorCode.GroupIdNotFound,
            "the shard is loaded"
        );
        return client;
    }

    /// <summary>A broker whose cluster has the level of the last release.</summary>
    private sealed class UpgradedBroker : TestBroker
    {
        protected override ImmutableSortedDictionary<string, short> Features =>
            base.Features.SetItem(MetadataVersions.Feature, MetadataVersions.ComparedLogs);
    }
}
