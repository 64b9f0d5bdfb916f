using System.Net;
using FlyMQ.Broker.Tests.Dispatch;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Security;
using FlyMQ.Security.Acls;

namespace FlyMQ.Broker.Tests.Authorization;

/// <summary>A broker whose rules deny everybody everything. Its clients are super users all the same.</summary>
public sealed class SuperUserBroker : SampleBroker
{
    private protected override NodeContext Change(NodeContext node)
    {
        var rules = GuardedBroker.ResourceTypes.Select(type => GuardedBroker.Allow(IPAddress.Loopback, AclOperation.All, type) with { Permission = AclPermission.Deny });
        Assert.True(Metadata.ProposeAsync(new CreateAcls(Guid.NewGuid(), [.. rules]), CancellationToken.None).AsTask().IsCompletedSuccessfully);
        return node with { Authorizer = new Authorizer(new AuthorizerOptions([Principal.Anonymous]), () => Metadata.Image) };
    }
}
