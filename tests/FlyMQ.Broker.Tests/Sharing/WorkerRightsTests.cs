using FlyMQ.Broker.Tests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Sharing;

public sealed class WorkerRightsTests(GuardedBroker broker) : IClassFixture<GuardedBroker>
{
    [Fact]
    public async Task A_worker_that_has_lost_its_topic_finishes_no_job_and_gets_no_assignment()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var other = await scene.JoinAsync();
        var right = GuardedBroker.Allow(GuardedBroker.Stranger, AclOperation.Read, AclResourceType.Topic, scene.Topic);
        await broker.AddAsync(right, right with { ResourceType = AclResourceType.Group, ResourceName = scene.Group });
        await using var client = await Client.ConnectAsync(broker.Address, GuardedBroker.Stranger);
        var worker = new Worker(client, scene, "stranger");
        var epoch = (await worker.BeatAsync(epoch: 0, [scene.Topic])).MemberEpoch;
        await scene.ProduceAsync("a");
        Assert.Equal("a", await worker.FetchAsync());

        await broker.AddAsync(right with { Operation = AclOperation.All, Permission = AclPermission.Deny });
        await other.BeatAsync(epoch: -1);

        var accepted = await worker.TryAcknowledgeAsync((0, 0, [(sbyte)AcknowledgeType.Accept]));
        var beat = await worker.BeatAsync(epoch);
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, accepted);
        Assert.Equal((ErrorCode.TopicAuthorizationFailed, null), (beat.ErrorCode, beat.Assignment));
    }
}
