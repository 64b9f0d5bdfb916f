using FlyMQ.Broker.Tests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Quotas;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Quotas;
using FlyMQ.Protocol.Messages.Security;
using FlyMQ.Security.Users;

namespace FlyMQ.Broker.Tests.Security;

/// <summary>Rules, users and quotas whose names match no client.</summary>
public sealed class NameMistakesTests(GuardedBroker broker) : IClassFixture<GuardedBroker>
{
    private static readonly AclRule Denial = new(
        AclResourceType.Topic,
        "payments",
        AclPatternType.Literal,
        "User:anna",
        "*",
        AclOperation.Read,
        AclPermission.Deny
    );

    [Theory]
    [InlineData("Group:team", "belongs to no group")]
    [InlineData("user:anna", "Write User:anna, with a capital U")]
    [InlineData("User: anna", "Did you mean \"anna\"?")]
    [InlineData("User:User:anna", "the user \"anna\"?")]
    [InlineData("User:", "has no name")]
    [InlineData("User:app-*", "no pattern")]
    [InlineData("User:anna,ben", "one for each user")]
    [InlineData("User:CN=anna, OU=sales", "\"CN=anna,OU=sales\"?")]
    [InlineData(@"User:CN=*.example.org,O=Shop\, Inc.", null)]
    [InlineData("User:*.example.org", null)]
    [InlineData("User:system:serviceaccount:shop:till", null)]
    [InlineData("User:Anna Müller", null)]
    public Task A_principal_has_to_be_one_that_can_log_in(string principal, string? advice) =>
        JudgeAsync(Denial with { Principal = principal }, advice);

    [Theory]
    [InlineData("Topic", "payments ", false, "Did you mean \"payments\"?")]
    [InlineData("Topic", "\u200Bpayments", false, "Did you mean \"payments\"?")]
    [InlineData("Topic", "'payments'", true, "Did you mean \"payments\"?")]
    [InlineData("Topic", "pay*", false, "Prefixed, with \"pay\"")]
    [InlineData("Topic", "*", true, "make the rule literal")]
    [InlineData("Topic", "*.eu", false, "No topic is named")]
    [InlineData("Topic", "a,b", false, "is a list")]
    [InlineData("Group", "bill*", false, "Prefixed, with \"bill\"")]
    [InlineData("Group", "billing\r", false, "Did you mean \"billing\"?")]
    [InlineData("TransactionalId", "till", false, "needs Write")]
    [InlineData("Cluster", "kafka-cluster", false, "the topic *?")]
    [InlineData("Group", "the shop's billing: eu", false, null)]
    [InlineData("Topic", "subject:shop/", true, null)]
    [InlineData("Topic", ".", true, null)]
    [InlineData("Topic", "*", false, null)]
    public Task A_resource_has_to_be_one_that_is_asked_about(string type, string name, bool isPrefix, string? advice) =>
        JudgeAsync(
            Denial with
            {
                ResourceType = Enum.Parse<AclResourceType>(type),
                ResourceName = name,
                Pattern = isPrefix ? AclPatternType.Prefixed : AclPatternType.Literal,
            },
            advice
        );

    [Theory]
    [InlineData("localhost", "127.0.0.1 and one for ::1")]
    [InlineData("10.0.0.*", "10.0.0.0/8")]
    [InlineData("10.0.0.7 ", "Did you mean \"10.0.0.7\"?")]
    [InlineData("0.0.0.0", "write *")]
    [InlineData("::ffff:10.0.0.7", "Write 10.0.0.7")]
    [InlineData("0:0:0:0:0:0:0:1", null)]
    [InlineData("0.0.0.0/0", null)]
    public Task A_host_has_to_be_an_address_of_clients(string host, string? advice) =>
        JudgeAsync(Denial with { Host = host }, advice);

    [Theory]
    [InlineData("rita ", "Did you mean \"rita\"?")]
    [InlineData("User:rita", "the user \"rita\"?")]
    [InlineData("*", "all users")]
    public async Task A_mistyped_user_is_not_created(string name, string advice)
    {
        Assert.Contains(advice, await SetPasswordAsync(name), StringComparison.Ordinal);
        Assert.Null(broker.Metadata.Image.UserOrNull(name));
    }

    [Theory]
    [InlineData("user", "User:bob", "the user \"bob\"?")]
    [InlineData("user", "bob ", "Did you mean \"bob\"?")]
    [InlineData("user", "*", "give no name")]
    [InlineData("client-id", "<default>", "give no name")]
    [InlineData("client-id", "till-*", "not as a pattern")]
    public async Task A_quota_for_nobody_is_not_set(string type, string name, string advice)
    {
        Assert.Contains(advice, await AlterQuotaAsync(type, name, remove: false), StringComparison.Ordinal);
        Assert.Empty(broker.Metadata.Image.QuotasOf(type == "user" ? new(name, null, null) : new(null, name, null)));
    }

    [Fact]
    public async Task What_is_stored_already_is_listed_and_deleted()
    {
        await using var client = await broker.ConnectAsync();
        var (rule, entity) = (
            Denial with
            {
                ResourceName = "old ",
                Host = "localhost",
            },
            new QuotaEntity("User:old", null, null)
        );
        await broker.AddAsync(rule);
        await broker.Metadata.ProposeAsync(
            new AlterClientQuotas(Guid.NewGuid(), [new QuotaChange(entity, [("producer_byte_rate", 5)])])
        );

        var listed = await client.AskAsync(
            new DescribeAclsRequest
            {
                ResourceTypeFilter = 2,
                ResourceNameFilter = "old ",
                Operation = 1,
                PermissionType = 1,
            }
        );
        Assert.Equal("localhost", Assert.Single(Assert.Single(listed.Resources).Acls).Host);
        await client.AskAsync(
            new DeleteAclsRequest
            {
                Filters =
                [
                    new()
                    {
                        ResourceTypeFilter = 2,
                        ResourceNameFilter = "old ",
                        Operation = 1,
                        PermissionType = 1,
                    },
                ],
            }
        );
        Assert.DoesNotContain(rule, broker.Metadata.Image.Acls);
        Assert.Null(await AlterQuotaAsync("user", "User:old", remove: true));
        Assert.Empty(broker.Metadata.Image.QuotasOf(entity));
    }

    [Fact]
    public async Task A_stored_user_with_an_odd_name_gets_passwords_rules_and_quotas_and_is_deleted()
    {
        const string Name = "olga ";
        var credential = ScramHash.Credential(ScramMechanism.Sha256, new byte[32], new byte[16], 4096);
        await broker.Metadata.ProposeAsync(
            new AlterScramCredentials(Guid.NewGuid(), [new ScramChange(Name, ScramMechanism.Sha256, credential)])
        );

        Assert.Null(await SetPasswordAsync(Name));
        Assert.Null(await AlterQuotaAsync("user", Name, remove: false));
        await JudgeAsync(Denial with { Principal = $"User:{Name}" }, advice: null);
        await using var client = await broker.ConnectAsync();
        await client.AskAsync(
            new AlterUserScramCredentialsRequest { Deletions = [new() { Name = Name, Mechanism = 1 }] }
        );
        Assert.Null(broker.Metadata.Image.UserOrNull(Name));
    }

    private async Task JudgeAsync(AclRule rule, string? advice)
    {
        await using var client = await broker.ConnectAsync();
        var creation = new CreateAclsRequest.AclCreation
        {
            ResourceType = (sbyte)rule.ResourceType,
            ResourceName = rule.ResourceName,
            ResourcePatternType = (sbyte)rule.Pattern,
            Principal = rule.Principal,
            Host = rule.Host,
            Operation = (sbyte)rule.Operation,
            PermissionType = (sbyte)rule.Permission,
        };
        var result = (await client.AskAsync(new CreateAclsRequest { Creations = [creation] })).Results[0];
        Assert.Contains(advice ?? "", result.ErrorMessage ?? "", StringComparison.Ordinal);
        Assert.Equal(advice is null ? ErrorCode.None : ErrorCode.InvalidRequest, result.ErrorCode);
        Assert.Equal(advice is null, broker.Metadata.Image.Acls.Contains(rule));
    }

    private async Task<string?> SetPasswordAsync(string name)
    {
        await using var client = await broker.ConnectAsync();
        var upsertion = new AlterUserScramCredentialsRequest.ScramCredentialUpsertion
        {
            Name = name,
            Mechanism = 1,
            Iterations = 4096,
            Salt = new byte[16],
            SaltedPassword = new byte[32],
        };
        var answer = await client.AskAsync(new AlterUserScramCredentialsRequest { Upsertions = [upsertion] });
        return answer.Results[0].ErrorMessage;
    }

    private async Task<string?> AlterQuotaAsync(string type, string name, bool remove)
    {
        await using var client = await broker.ConnectAsync();
        var entry = new AlterClientQuotasRequest.EntryData
        {
            Entity = [new() { EntityType = type, EntityName = name }],
            Ops =
            [
                new()
                {
                    Key = "producer_byte_rate",
                    Value = 1000,
                    Remove = remove,
                },
            ],
        };
        return (await client.AskAsync(new AlterClientQuotasRequest { Entries = [entry] })).Entries[0].ErrorMessage;
    }
}
