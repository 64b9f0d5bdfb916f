using System.Collections.Immutable;
using System.Net;
using FlyMQ.Broker.Tests.Dispatch;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Security;
using FlyMQ.Security.Acls;

namespace FlyMQ.Broker.Tests.Authorization;

/// <summary>A broker with an authorizer. Clients from <see cref="IPAddress.Loopback"/> have every right, those from <see cref="Stranger"/> have none,
/// and those from <see cref="Denied"/> have every right and are denied each.</summary>
public sealed class GuardedBroker : SampleBroker
{
    public static readonly IPAddress Stranger = IPAddress.Parse("127.0.0.2");

    public static readonly IPAddress Denied = IPAddress.Parse("127.0.0.3");

    internal static readonly AclResourceType[] ResourceTypes = [AclResourceType.Topic, AclResourceType.Group, AclResourceType.Cluster, AclResourceType.TransactionalId];

    private Authorizer? _authorizer;

    internal short Level { get; init; } = MetadataVersions.Latest;

    internal Dictionary<string, string> Settings { get; init; } = [];

    protected override IReadOnlyDictionary<string, string> StaticConfigs => base.StaticConfigs.Concat(Settings).ToDictionary();

    protected override ImmutableSortedDictionary<string, short> Features => base.Features.SetItem(MetadataVersions.Feature, Level);

    internal static AclRule Allow(IPAddress host, AclOperation operation, AclResourceType type, string name = AclRule.Wildcard) =>
        new(type, name, AclPatternType.Literal, Principal.Anonymous.ToString(), host.ToString(), operation, AclPermission.Allow);

    /// <summary>Returns when the rules are in force, as CreateAcls does.</summary>
    internal async Task AddAsync(params AclRule[] rules)
    {
        await Metadata.ProposeAsync(new CreateAcls(Guid.NewGuid(), [.. rules]));
        await _authorizer!.CatchUpAsync();
    }

    private protected override NodeContext Change(NodeContext node)
    {
        var rules = ResourceTypes.SelectMany(type => new[]
        {
            Allow(IPAddress.Loopback, AclOperation.All, type), Allow(Denied, AclOperation.All, type), Allow(Denied, AclOperation.All, type) with { Permission = AclPermission.Deny },
        });
        Assert.True(Metadata.ProposeAsync(new CreateAcls(Guid.NewGuid(), [.. rules]), CancellationToken.None).AsTask().IsCompletedSuccessfully);
        return node with { Authorizer = _authorizer = new Authorizer(new AuthorizerOptions([]), () => Metadata.Image) };
    }
}
