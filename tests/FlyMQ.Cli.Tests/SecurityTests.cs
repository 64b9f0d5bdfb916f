using System.Net;
using System.Net.Sockets;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Client;
using FlyMQ.Protocol.Messages.Quotas;

namespace FlyMQ.Cli.Tests;

/// <summary><c>users</c>, <c>acls</c> and <c>quotas</c>.</summary>
[Collection(nameof(SharedBroker))]
public sealed class SecurityTests(SharedBroker broker)
{
    [Fact]
    public async Task One_password_serves_every_mechanism_until_the_user_is_deleted()
    {
        await broker.RunAsync("users set anna", "first secret\r\n");
        (await broker.TryAsync("users set anna", "one\nother\n", atTerminal: true)).FailedWith(
            "The two passwords differ"
        );
        (await broker.TryAsync("users set anna", "")).FailedWith("one line of text");
        LogIn("anna", "first secret", SaslMechanism.ScramSha256);

        await broker.RunAsync("users set anna", "second\nsecond\n", atTerminal: true);
        foreach (var mechanism in new[] { SaslMechanism.Plain, SaslMechanism.ScramSha256, SaslMechanism.ScramSha512 })
        {
            LogIn("anna", "second", mechanism);
        }

        Assert.Equal("anna SCRAM-SHA-256,SCRAM-SHA-512", (await broker.RunAsync("users list --filter anna")).Rows[1]);
        await broker.RunAsync("users delete anna --yes");
        var users = (await broker.Admin.DescribeUserScramCredentialsAsync([]))
            .UserScramCredentialsDescriptions.Select(user => user.User)
            .ToList();
        Assert.Contains("admin", users);
        Assert.DoesNotContain("anna", users);
    }

    [Theory]
    [InlineData("--principal anonymous --topic unmatched", "ANONYMOUS, in capitals")]
    [InlineData("--principal admin --topic unmatched", "User:admin is a super user")]
    [InlineData("--principal bob --topic subject:unmatched-value", "Write the topic unmatched.")]
    [InlineData("--principal bob --topic subject:unmatched-key --prefixed", "Write the topic unmatched.")]
    public async Task A_denial_that_never_matches_is_refused(string options, string advice)
    {
        (await broker.TryAsync($"acls add --deny --operation read {options}")).FailedWith(advice);

        Assert.DoesNotContain("unmatched", (await broker.RunAsync("acls list")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rules_are_added_listed_and_deleted()
    {
        await broker.RunAsync("acls add --principal carl --consumer --topic ruled --group readers");
        await broker.RunAsync(
            "acls add --principal User:carl --operation write --topic logs. --prefixed --deny --host 127.0.0.2"
        );
        string[] consumer =
        [
            "Allow Describe Topic ruled Literal *",
            "Allow Read Group readers Literal *",
            "Allow Read Topic ruled Literal *",
        ];
        string[] all = [.. consumer, "Deny Write Topic logs. Prefixed 127.0.0.2"];
        Assert.Equal(all, await RulesAsync("User:carl"));
        Assert.Equal(
            all.Select(rule => $"User:carl {rule}"),
            (await broker.RunAsync("acls list --principal carl")).Rows[1..].Order()
        );

        (await broker.TryAsync("acls delete --principal carl --topic logs. --yes")).FailedWith(
            "No rule has all of these parts"
        );
        await broker.RunAsync("acls delete --principal carl --deny --yes");
        Assert.Equal(consumer, await RulesAsync("User:carl"));
        await broker.RunAsync("acls delete --topic ruled --group readers --operation Read --yes");
        Assert.Equal(consumer[..1], await RulesAsync("User:carl"));
    }

    [Fact]
    public async Task A_user_may_do_what_the_rules_allow()
    {
        await broker.CreateAsync("guarded");
        await broker.RunAsync("users set dora", "doras");
        (await ProduceAsync("doras", "refused")).FailedWith("Write");
        await broker.RunAsync("acls add --principal dora --producer --topic guarded");
        (await ProduceAsync("wrong", "refused")).FailedWith("as dora. --user and --password");
        (await ProduceAsync("doras", "allowed")).Succeeded();
        Assert.Equal(["allowed"], broker.Values("guarded"));

        Task<CliRun> ProduceAsync(string password, string value) =>
            CliRun.OfAsync(
                ["produce", "guarded", "--user", "dora", "--password", password, "--url", broker.Url],
                new MemoryStream(System.Text.Encoding.UTF8.GetBytes(value))
            );
    }

    [Fact]
    public async Task Quotas_are_set_listed_and_deleted()
    {
        await broker.RunAsync(
            "quotas set --for user=emil producer_byte_rate=2MB consumer_byte_rate=3000 request_percentage=12.25"
        );
        await broker.RunAsync("quotas set --for user=emil --for client-id producer_byte_rate=5000");
        const string OfClients = "client-id=null user=emil producer_byte_rate=5000";
        Assert.Equal(
            [
                OfClients,
                "user=emil consumer_byte_rate=3000",
                "user=emil producer_byte_rate=2000000",
                "user=emil request_percentage=12.25",
            ],
            await QuotasAsync()
        );
        Assert.Contains("user=emil request_percentage 12.25", (await broker.RunAsync("quotas list")).Rows);

        await broker.RunAsync("quotas delete --for user=emil consumer_byte_rate request_percentage --yes");
        Assert.Equal([OfClients, "user=emil producer_byte_rate=2000000"], await QuotasAsync());
        await broker.RunAsync("quotas delete --for user=emil --yes");
        Assert.Equal([OfClients], await QuotasAsync());
    }

    // The broker answers a request for metadata only after a login.
    private void LogIn(string user, string password, SaslMechanism mechanism)
    {
        using var client = new AdminClientBuilder(
            new AdminClientConfig
            {
                BootstrapServers = broker.GuardedAddress,
                SecurityProtocol = SecurityProtocol.SaslPlaintext,
                SaslMechanism = mechanism,
                SaslUsername = user,
                SaslPassword = password,
            }
        ).Build();
        Assert.Equal(1, Assert.Single(client.GetMetadata(SharedBroker.Patience).Brokers).BrokerId);
    }

    private async Task<string[]> RulesAsync(string principal)
    {
        var found = await broker.Admin.DescribeAclsAsync(
            new AclBindingFilter
            {
                PatternFilter = new() { Type = ResourceType.Any, ResourcePatternType = ResourcePatternType.Any },
                EntryFilter = new()
                {
                    Principal = principal,
                    Operation = AclOperation.Any,
                    PermissionType = AclPermissionType.Any,
                },
            }
        );
        return
        [
            .. found
                .AclBindings.Select(r =>
                    $"{r.Entry.PermissionType} {r.Entry.Operation} {r.Pattern.Type} {r.Pattern.Name} {r.Pattern.ResourcePatternType} {r.Entry.Host}"
                )
                .Order(),
        ];
    }

    // librdkafka has no call for quotas.
    private async Task<string[]> QuotasAsync()
    {
        using var socket = new TcpClient();
        await socket.ConnectAsync(IPAddress.Loopback, broker.Port);
        var answer = await new KafkaConnection(socket.GetStream(), "quotas", 1 << 20).AskAsync<
            DescribeClientQuotasRequest,
            DescribeClientQuotasResponse
        >(new DescribeClientQuotasRequest(), CancellationToken.None);
        return
        [
            .. answer
                .Entries!.SelectMany(entry =>
                    entry.Values.Select(value =>
                        $"{string.Join(' ', entry.Entity.Select(e => $"{e.EntityType}={e.EntityName ?? "null"}").Order())} {value.Key}={value.Value}"
                    )
                )
                .Order(),
        ];
    }
}
