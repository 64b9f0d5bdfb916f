using System.Net;
using FlyMQ.Broker.Tests.Dispatch;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Authorization;

/// <summary>Each API for a client that has every right, for one that has none, for one that is denied them, and for a super user. AccessTableTests compares the answers with Apache Kafka's.</summary>
public sealed class EveryApiTests(GuardedBroker broker, SuperUserBroker super) : IClassFixture<GuardedBroker>, IClassFixture<SuperUserBroker>
{
    private static readonly ErrorCode[] Refusals =
        [ErrorCode.TopicAuthorizationFailed, ErrorCode.GroupAuthorizationFailed, ErrorCode.ClusterAuthorizationFailed, ErrorCode.TransactionalIdAuthorizationFailed];

    /// <summary>They answer everybody. A list leaves out what its client may not see.</summary>
    private static readonly ApiKey[] Open =
    [
        ApiKey.ApiVersions, ApiKey.SaslHandshake, ApiKey.SaslAuthenticate, ApiKey.GetTelemetrySubscriptions, ApiKey.PushTelemetry, ApiKey.ListGroups, ApiKey.ListTransactions, ApiKey.DescribeCluster,
        ApiKey.CreateDelegationToken, ApiKey.RenewDelegationToken, ApiKey.ExpireDelegationToken, ApiKey.DescribeDelegationToken,
    ];

    /// <summary>Their samples expect a broker without an authorizer.</summary>
    private static readonly ApiKey[] AboutRules = [ApiKey.DescribeAcls, ApiKey.CreateAcls, ApiKey.DeleteAcls];

    public static TheoryData<ApiKey> All => new(Samples.All.Keys);

    public static TheoryData<ApiKey> Served => new(Samples.All.Keys.Except(AboutRules));

    [Theory, MemberData(nameof(All))]
    public Task Refuses_a_client_without_rights(ApiKey api) => IsRefusedAsync(api, GuardedBroker.Stranger);

    [Theory, MemberData(nameof(All))]
    public Task Refuses_a_client_whose_rights_are_denied(ApiKey api) => IsRefusedAsync(api, GuardedBroker.Denied);

    [Theory, MemberData(nameof(Served))]
    public Task Serves_a_client_that_has_rights(ApiKey api) => IsServedAsync(api, broker);

    [Theory, MemberData(nameof(Served))]
    public Task Serves_a_super_user_whatever_is_denied(ApiKey api) => IsServedAsync(api, super);

    private static async Task IsServedAsync(ApiKey api, SampleBroker by)
    {
        await using var client = await by.ConnectAsync();
        await Samples.All[api].AskAsync(client, by, ApiTable.All.Single(a => a.Key == api).StableVersions.Max);
    }

    private async Task IsRefusedAsync(ApiKey api, IPAddress from)
    {
        await using var client = await Client.ConnectAsync(broker.Address, from);
        var before = RefusalsOf(api);
        await Samples.All[api].SendAsync(client, broker, ApiTable.All.Single(a => a.Key == api).StableVersions.Max);
        await client.ReceiveFrameAsync();
        Assert.Equal(!Open.Contains(api), RefusalsOf(api) > before);
    }

    private long RefusalsOf(ApiKey api) => broker.Broker.Requests.Single(r => r.Api.Key == api).ErrorsTold().Where(e => Refusals.Contains(e.Error)).Sum(e => e.Count);
}
