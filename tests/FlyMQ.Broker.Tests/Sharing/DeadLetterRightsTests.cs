using System.Collections.Immutable;
using System.Net;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Tests.Authorization;
using FlyMQ.Broker.Tests.Configs;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.Security;
using FlyMQ.ShareGroups.Windows;
using FlyMQ.TestKit.Wire;
using static FlyMQ.Metadata.Configs.ShareConfigs;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>Dead letters are written with the rights of the user who has set them up. Here users differ by their address.</summary>
public sealed class DeadLetterRightsTests(GuardedBroker broker) : IClassFixture<GuardedBroker>
{
    private const sbyte GroupResource = 32,
        Set = 0,
        Delete = 1;

    [Theory]
    [InlineData(DeadLetterTopic, "dlq.other")]
    [InlineData(CopiesDeadRecords, "true")]
    [InlineData(Ttl, "1")]
    public async Task A_key_of_dead_letters_needs_the_right_to_write_them(string key, string value)
    {
        await using var scene = await OpenAsync();
        await using var user = await ConnectAsync(scene);
        var before = KeysOf(scene);

        Assert.Equal(ErrorCode.TopicAuthorizationFailed, await AlterAsync(user, scene, (key, Set, value)));
        var whole = new Dictionary<string, string> { [DeadLetterTopic] = scene.DeadLetterTopic, [key] = value };
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, await ReplaceAsync(user, scene, whole));
        Assert.Equal(before, KeysOf(scene));

        Assert.Equal(ErrorCode.None, await AlterAsync(user, scene, (Backoff, Set, "5")));
        Assert.Equal(before.Add(Backoff, "5"), KeysOf(scene));
    }

    [Fact]
    public async Task A_user_who_may_not_read_the_records_gets_no_letters_of_them()
    {
        await using var scene = await OpenAsync();
        await using var user = await ConnectAsync(scene, Rule(AclOperation.Write, scene.DeadLetterTopic));
        Assert.Equal(ErrorCode.None, await AlterAsync(user, scene, (Ttl, Set, "60000")));
        var worker = await scene.JoinAsync();
        await scene.Admin.AppendAsync(scene.Topic, ShareScene.BatchOf(["secret"], Batches.NowMs() - 600_000));
        await scene.ProduceAsync("fresh");
        Assert.Equal("fresh", await worker.FetchAsync());

        await UntilRefusedAsync(scene, "may not read the records' topic");
        await broker.AddAsync(Rule(AclOperation.Read, scene.Topic));
        await UntilLettersAsync(scene, "secret");
    }

    [Theory]
    [InlineData(AclOperation.Write, "may not write to that topic")]
    [InlineData(AclOperation.Read, "may not read the records' topic")]
    public async Task Letters_end_with_a_right_and_go_on_when_another_user_sets_them_up(
        AclOperation lost,
        string reason
    )
    {
        await using var scene = await OpenAsync();
        AclRule[] rights = [Rule(AclOperation.Write, scene.DeadLetterTopic), Rule(AclOperation.Read, scene.Topic)];
        await using var user = await ConnectAsync(scene, rights);
        Assert.Equal(ErrorCode.None, await AlterAsync(user, scene, (CopiesDeadRecords, Set, "true")));
        var worker = await scene.JoinAsync();
        await scene.ProduceAsync("a", "b");
        await worker.FetchAsync();
        await worker.AcknowledgeAsync(AcknowledgeType.Reject, 0);
        await UntilLettersAsync(scene, "a");

        await broker.AddAsync(rights.Single(rule => rule.Operation == lost) with { Permission = AclPermission.Deny });
        await worker.AcknowledgeAsync(AcknowledgeType.Reject, 1);
        await UntilRefusedAsync(scene, reason, "a");

        await scene.SetAsync($"{DeadLetterTopic}={scene.DeadLetterTopic}");
        await UntilLettersAsync(scene, "a", "b");
    }

    [Fact]
    public async Task No_request_shows_or_changes_the_remembered_user_and_it_goes_with_the_topic()
    {
        await using var scene = await OpenAsync();
        await using var user = await ConnectAsync(scene);
        var before = KeysOf(scene);

        Assert.Equal(ErrorCode.InvalidConfig, await AlterAsync(user, scene, (DeadLetterUser, Set, "anybody")));
        await AlterAsync(user, scene, (DeadLetterUser, Delete, null));
        var described = await scene.Admin.AskAsync(
            new DescribeConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = GroupResource,
                        ResourceName = scene.Group,
                        ConfigurationKeys = null,
                    },
                ],
            }
        );
        Assert.Equal(
            before.Keys.Except([DeadLetterUser]),
            described
                .Results.Single()
                .Configs.Select(config => config.Name)
                .Where(before.ContainsKey)
                .Order(StringComparer.Ordinal)
        );
        Assert.Equal(before, KeysOf(scene));

        Assert.Equal(ErrorCode.None, await AlterAsync(user, scene, (DeadLetterTopic, Delete, null)));
        Assert.Equal(before.Keys.Except([DeadLetterTopic, DeadLetterUser]), KeysOf(scene).Keys);
    }

    /// <summary>A node of 0.2.0 remembers nobody, and leaves the user of the group's last topic in place.</summary>
    [Fact]
    public async Task A_topic_that_nobody_is_known_to_have_named_gets_letters_only_until_the_upgrade_is_final()
    {
        await using var upgraded = new GuardedBroker { Level = MetadataVersions.ComparedLogs };
        await upgraded.InitializeAsync();
        await using var client = await upgraded.ConnectAsync();
        string? Problem(string group) =>
            DeadLetterRights.Problem(group, "jobs", "dlq.b", upgraded.Metadata.Image, upgraded.Sharing.Parts.Access);
        await AlterConfigsTests.AlterAsync(client, GroupResource, "renamed", (DeadLetterTopic, Set, "dlq.a"));
        foreach (var group in (string[])["old", "renamed", "prepared"])
        {
            var entry = new ConfigEntryChange(DeadLetterTopic, ConfigOperation.Set, "dlq.b");
            var change = new ConfigChange(new ConfigResource(ConfigResourceType.Group, group), false, [entry]);
            await upgraded.Metadata.ProposeAsync(new AlterConfigs(Guid.NewGuid(), [change]));
            Assert.Null(Problem(group));
        }

        await AlterConfigsTests.AlterAsync(client, GroupResource, "prepared", (DeadLetterTopic, Set, "dlq.b"));
        await upgraded.Metadata.ProposeAsync(new FinalizeMetadataVersion(Guid.NewGuid(), MetadataVersions.DeadJobs));

        Assert.StartsWith("It is not known who", Problem("old"), StringComparison.Ordinal);
        Assert.StartsWith("It is not known who", Problem("renamed"), StringComparison.Ordinal);
        Assert.Null(Problem("prepared"));
    }

    [Fact]
    public async Task The_brokers_own_topic_needs_no_rights_until_a_user_has_a_say_in_its_letters()
    {
        await using var own = new GuardedBroker { Settings = { [BrokerKeyOf(DeadLetterTopic)] = "dlq.all" } };
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        await own.AddAsync(Rule(AclOperation.AlterConfigs, scene.Group) with { ResourceType = AclResourceType.Group });
        await using var user = await Client.ConnectAsync(own.Address, GuardedBroker.Stranger);
        string? Problem() =>
            DeadLetterRights.Problem(scene.Group, scene.Topic, "dlq.all", own.Metadata.Image, own.Sharing.Parts.Access);
        Assert.Null(Problem());

        Assert.Equal(ErrorCode.TopicAuthorizationFailed, await AlterAsync(user, scene, (Ttl, Set, "1")));
        Assert.Equal(ErrorCode.None, await ReplaceAsync(user, scene, new() { [DeadLetterTopic] = "", [Ttl] = "1" }));
        Assert.Equal(
            ErrorCode.TopicAuthorizationFailed,
            await AlterAsync(user, scene, (DeadLetterTopic, Delete, null))
        );

        await own.AddAsync(Rule(AclOperation.Write, "dlq.all"));
        Assert.Equal(ErrorCode.None, await AlterAsync(user, scene, (DeadLetterTopic, Delete, null)));
        Assert.Equal(ErrorCode.None, await ReplaceAsync(user, scene, []));
        Assert.Contains("may not read", Problem(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_remembered_user_keeps_all_that_rules_ask_about()
    {
        var certified = new RememberedUser(Principal.User("CN=a b, O=c:d"), IPAddress.Parse("2001:db8::1"), false);
        var proxied = RememberedUser.Of(
            new ClientInfo(1, "admin", new IPEndPoint(IPAddress.Loopback, 1)) { IsProxy = true }
        );

        Assert.All([certified, proxied], user => Assert.Equal(user, RememberedUser.Parse(user.ToString())));
        Assert.Same(proxied.Address, RememberedUser.Parse(proxied.ToString()).Address);
    }

    private static AclRule Rule(AclOperation operation, string topic) =>
        GuardedBroker.Allow(GuardedBroker.Stranger, operation, AclResourceType.Topic, topic);

    private static Task<ErrorCode> AlterAsync(Client user, ShareScene scene, (string, sbyte, string?) change) =>
        AlterConfigsTests.AlterAsync(user, GroupResource, scene.Group, change);

    private static async Task<ErrorCode> ReplaceAsync(Client user, ShareScene scene, Dictionary<string, string> keys)
    {
        var resource = new AlterConfigsRequest.AlterConfigsResource
        {
            ResourceType = GroupResource,
            ResourceName = scene.Group,
            Configs =
            [
                .. keys.Select(key => new AlterConfigsRequest.AlterableConfig { Name = key.Key, Value = key.Value }),
            ],
        };
        return (await user.AskAsync(new AlterConfigsRequest { Resources = [resource] })).Responses.Single().ErrorCode;
    }

    private static async Task<string[]> ValuesOfLettersAsync(ShareScene scene) =>
        (await scene.Admin.ListOffsetAsync(scene.DeadLetterTopic, -1)).Offset == 0
            ? []
            : [.. (await scene.LettersAsync()).Select(letter => letter.Split('|')[0])];

    private static Task UntilLettersAsync(ShareScene scene, params string[] values) =>
        Until.TrueAsync(
            async () => (await ValuesOfLettersAsync(scene)).SequenceEqual(values),
            "the letters are written"
        );

    private async Task UntilRefusedAsync(ShareScene scene, string reason, params string[] earlierLetters)
    {
        var share = broker.Sharing.Shares.All.Single(one => one.Key.Group == scene.Group);
        await Until.TrueAsync(
            () => Task.FromResult(share.LetterProblem?.Contains(reason, StringComparison.Ordinal) == true),
            "the letter is refused"
        );
        Assert.Equal(earlierLetters, await ValuesOfLettersAsync(scene));
    }

    private ImmutableSortedDictionary<string, string> KeysOf(ShareScene scene) =>
        broker.Metadata.Image.ConfigsOf(new ConfigResource(ConfigResourceType.Group, scene.Group));

    /// <summary>A group whose administrator has set up its dead letters.</summary>
    private async Task<ShareScene> OpenAsync()
    {
        var scene = await ShareScene.OpenAsync(broker);
        await scene.UseDeadLettersAsync(copies: true);
        return scene;
    }

    /// <summary>A user who may configure the group.</summary>
    private async Task<Client> ConnectAsync(ShareScene scene, params AclRule[] rights)
    {
        var configuring = Rule(AclOperation.AlterConfigs, scene.Group) with { ResourceType = AclResourceType.Group };
        await broker.AddAsync([configuring, .. rights]);
        return await Client.ConnectAsync(broker.Address, GuardedBroker.Stranger);
    }
}
