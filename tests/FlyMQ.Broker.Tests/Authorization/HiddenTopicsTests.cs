using System.Net;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Authorization;

/// <summary>Topics that a client may not describe, although another rule allows it everything.</summary>
public sealed class HiddenTopicsTests(GuardedBroker broker) : IClassFixture<GuardedBroker>
{
    [Fact]
    public async Task A_hidden_topic_is_not_deleted_by_its_name_and_looks_like_one_that_does_not_exist()
    {
        var host = IPAddress.Parse("127.0.0.4");
        var hiding = GuardedBroker.Allow(host, AclOperation.Describe, AclResourceType.Topic, "hr-") with
        {
            Pattern = AclPatternType.Prefixed,
            Permission = AclPermission.Deny,
        };
        AclRule[] rules = [GuardedBroker.Allow(host, AclOperation.All, AclResourceType.Topic), hiding];
        await broker.Metadata.ProposeAsync(new CreateAcls(Guid.NewGuid(), [.. rules]), CancellationToken.None);
        await using var admin = await broker.ConnectAsync();
        var id = await admin.CreateAsync("hr-salaries");
        await admin.CreateAsync("lunch");

        await using var client = await Client.ConnectAsync(broker.Address, host);
        var request = new DeleteTopicsRequest { TopicNames = ["hr-salaries", "hr-none", "lunch"], TimeoutMs = 20_000 };
        var answer = await client.AskAsync(request, 5);

        Assert.Equal(
            [
                ("hr-salaries", ErrorCode.TopicAuthorizationFailed),
                ("hr-none", ErrorCode.TopicAuthorizationFailed),
                ("lunch", ErrorCode.None),
            ],
            answer.Responses.Select(r => (r.Name!, r.ErrorCode))
        );
        Assert.Equal(id, broker.Metadata.Image.TopicOrNull("hr-salaries")?.Id);
    }
}
