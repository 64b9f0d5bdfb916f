using System.Net;
using FlyMQ.Broker.Apis.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;

namespace FlyMQ.Broker.Tests.Groups;

public sealed class FormerCoordinatorTests
{
    [Theory]
    [InlineData("librdkafka", 7, true, ErrorCode.KafkaStorageError)]
    [InlineData("confluent-kafka-python", 9, true, ErrorCode.KafkaStorageError)]
    [InlineData("confluent-kafka-python", 9, false, ErrorCode.NotCoordinator)]
    [InlineData("apache-kafka-java", 9, true, ErrorCode.NotCoordinator)]
    [InlineData("unknown", 7, true, ErrorCode.NotCoordinator)]
    public async Task A_fetch_of_offsets_gets_the_error_that_sends_its_client_to_the_new_coordinator(
        string software,
        short version,
        bool requireStable,
        ErrorCode expected
    )
    {
        await using var scene = new ShardScene();
        var metadata = new InMemoryMetadataQuorum(1);
        await using var coordinator = await GroupCoordinatorTests.LeadAsync(scene, metadata);
        coordinator.OnLeadershipChanged(scene.Partition, leads: false);
        ClientInfo client = new(1, "clients", new IPEndPoint(IPAddress.Loopback, 4242)) { SoftwareName = software };
        OffsetFetchRequest request = new()
        {
            GroupId = "g",
            Groups = [new() { GroupId = "g" }],
            RequireStable = requireStable,
        };

        var answer = await new OffsetFetchHandler(coordinator, metadata).HandleAsync(
            request,
            new RequestContext(client, version, "client", TestContext.Current.CancellationToken)
        );

        Assert.Equal(expected, version < 8 ? answer.ErrorCode : answer.Groups[0].ErrorCode);
    }
}
