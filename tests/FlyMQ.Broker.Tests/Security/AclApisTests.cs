using FlyMQ.Broker.Tests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.TestKit.Wire;
using AclCreation = FlyMQ.Protocol.Messages.Security.CreateAclsRequest.AclCreation;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>CreateAcls, DescribeAcls and DeleteAcls with an authorizer.</summary>
public sealed class AclApisTests(GuardedBroker broker) : IClassFixture<GuardedBroker>
{
    [Fact]
    public async Task Rules_are_created_each_for_itself_described_by_resource_and_deleted_by_filters()
    {
        await using var client = await broker.ConnectAsync();
        var created = await client.AskAsync(new CreateAclsRequest
        {
            Creations =
            [
                Rule("User:anna", "orders"), Rule("User:anna", "orders"), Rule("User:ben", "orders"), Rule("anna", "orders"), Rule("User:anna", ""),
                new AclCreation { ResourceType = (sbyte)AclResourceType.Cluster, ResourceName = "another", Principal = "User:anna", Host = "*", Operation = 3, PermissionType = 3 },
            ],
        });
        Assert.Equal(
            [ErrorCode.None, ErrorCode.None, ErrorCode.None, ErrorCode.InvalidRequest, ErrorCode.InvalidRequest, ErrorCode.InvalidRequest], created.Results.Select(r => r.ErrorCode));

        var described = await client.AskAsync(new DescribeAclsRequest { ResourceTypeFilter = 2, ResourceNameFilter = "orders", Operation = 1, PermissionType = 1 });
        Assert.Equal(["User:anna", "User:ben"], Assert.Single(described.Resources).Acls.Select(a => a.Principal));

        var deleted = await client.AskAsync(new DeleteAclsRequest
        {
            Filters =
            [
                new() { ResourceTypeFilter = 2, ResourceNameFilter = "orders", PrincipalFilter = "User:ben", Operation = 1, PermissionType = 1 },
                new() { ResourceTypeFilter = 2, ResourceNameFilter = "nothing", Operation = 1, PermissionType = 1 },
                new() { ResourceTypeFilter = 2, ResourceNameFilter = "orders", Operation = 1, PermissionType = 1 },
            ],
        });
        Assert.Equal(["User:ben", "", "User:anna User:ben"], deleted.FilterResults.Select(f => string.Join(' ', f.MatchingAcls.Select(a => a.Principal))));
        Assert.DoesNotContain(broker.Metadata.Image.Acls, a => a.ResourceName == "orders");
    }

    [Fact]
    public async Task A_request_undoes_a_change_of_rules_that_is_still_pending()
    {
        await using var client = await broker.ConnectAsync();
        var creation = new CreateAclsRequest { Creations = [Rule("User:anna", "pending")] };
        await client.AskAsync(creation);
        var rule = Assert.Single(Rules());

        broker.Metadata.Delay(new DeleteAcls(Guid.NewGuid(), [rule]));
        Assert.Equal(ErrorCode.None, Assert.Single((await client.AskAsync(creation)).Results).ErrorCode);
        await broker.Metadata.ProposeAsync(new DeleteAcls(Guid.NewGuid(), []));
        Assert.Equal([rule], Rules());

        await broker.Metadata.ProposeAsync(new DeleteAcls(Guid.NewGuid(), [rule]));
        broker.Metadata.Delay(new CreateAcls(Guid.NewGuid(), [rule]));
        var deleted = await client.AskAsync(new DeleteAclsRequest { Filters = [new() { ResourceTypeFilter = 2, ResourceNameFilter = "pending", Operation = 1, PermissionType = 1 }] });
        Assert.Equal("User:anna", Assert.Single(Assert.Single(deleted.FilterResults).MatchingAcls).Principal);
        Assert.Empty(Rules());

        IEnumerable<AclRule> Rules() => broker.Metadata.Image.Acls.Where(a => a.ResourceName == "pending");
    }

    /// <summary>Ten rules and a request of 10 KB made an answer of 960 MB.</summary>
    [Fact]
    public async Task Filters_that_select_too_much_text_delete_nothing()
    {
        await using var client = await broker.ConnectAsync();
        await client.AskAsync(new CreateAclsRequest { Creations = [.. Enumerable.Range(0, 10).Select(i => Rule($"User:{i}{new string('x', 30_000)}", "long"))] });

        Assert.All((await DeleteAsync(filters: 300)).FilterResults, result => Assert.Equal((ErrorCode.InvalidRequest, 0), (result.ErrorCode, result.MatchingAcls.Count)));
        Assert.Equal(10, Assert.Single((await DeleteAsync(filters: 1)).FilterResults).MatchingAcls.Count);

        Task<DeleteAclsResponse> DeleteAsync(int filters) => client.AskAsync(new DeleteAclsRequest
        {
            Filters = [.. Enumerable.Repeat(new DeleteAclsRequest.DeleteAclsFilter { ResourceTypeFilter = 2, ResourceNameFilter = "long", Operation = 1, PermissionType = 1 }, filters)],
        });
    }

    [Fact]
    public async Task A_change_is_in_force_when_it_is_answered_also_among_many_rules()
    {
        await using var client = await broker.ConnectAsync();
        await client.CreateAsync("among-many");
        await client.AskAsync(new CreateAclsRequest { Creations = [.. Enumerable.Range(0, 5000).Select(i => Rule($"User:{i}", "many"))] });
        var denial = Rule("User:ANONYMOUS", "among-many");
        (denial.Operation, denial.PermissionType) = ((sbyte)AclOperation.Write, (sbyte)AclPermission.Deny);

        await client.AskAsync(new CreateAclsRequest { Creations = [denial] });
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, (await client.ProduceAsync("among-many", Batches.Of("a"))).ErrorCode);
        await DeleteAsync("among-many");
        Assert.Equal(ErrorCode.None, (await client.ProduceAsync("among-many", Batches.Of("a"))).ErrorCode);
        await DeleteAsync("many");

        Task DeleteAsync(string name) => client.AskAsync(new DeleteAclsRequest { Filters = [new() { ResourceTypeFilter = 2, ResourceNameFilter = name, Operation = 1, PermissionType = 1 }] });
    }

    [Theory]
    [InlineData("10.0.0.0/8", ErrorCode.None)]
    [InlineData("2001:db8::/32", ErrorCode.None)]
    [InlineData("a-name", ErrorCode.InvalidRequest)]
    [InlineData("", ErrorCode.InvalidRequest)]
    [InlineData("10.0.0.0/33", ErrorCode.InvalidRequest)]
    [InlineData("10.0.0.0/", ErrorCode.InvalidRequest)]
    [InlineData("10.0.0.0/8/8", ErrorCode.InvalidRequest)]
    [InlineData("10.0.0.256/8", ErrorCode.InvalidRequest)]
    [InlineData("10/8", ErrorCode.InvalidRequest)]
    [InlineData("a-name/8", ErrorCode.InvalidRequest)]
    [InlineData("::/129", ErrorCode.InvalidRequest)]
    [InlineData("::ffff:10.0.0.0/104", ErrorCode.InvalidRequest)]
    public async Task A_host_is_refused_if_it_is_empty_or_a_name_or_a_malformed_network(string host, ErrorCode expected)
    {
        await using var client = await broker.ConnectAsync();
        var rule = Rule("User:anna", "by-host");
        rule.Host = host;
        Assert.Equal(expected, (await client.AskAsync(new CreateAclsRequest { Creations = [rule] })).Results[0].ErrorCode);
    }

    [Fact]
    public async Task A_rule_with_an_unknown_element_ends_the_connection_as_in_Kafka()
    {
        await using var client = await broker.ConnectAsync();
        await client.SendAsync(new CreateAclsRequest { Creations = [new() { ResourceType = 99, ResourceName = "a", Principal = "User:anna", Host = "*", Operation = 3, PermissionType = 3 }] }, 3);
        await client.IsClosedAsync();
    }

    private static AclCreation Rule(string principal, string topic) =>
        new() { ResourceType = (sbyte)AclResourceType.Topic, ResourceName = topic, Principal = principal, Host = "*", Operation = (sbyte)AclOperation.Read, PermissionType = (sbyte)AclPermission.Allow };
}
