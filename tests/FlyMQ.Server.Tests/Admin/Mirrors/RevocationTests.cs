using FlyMQ.Admin.Contracts;
using FlyMQ.Protocol;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>What the source takes away goes at the copy too, however its logs are doing.</summary>
[Trait("long", "mirrors")]
public sealed class RevocationTests : IAsyncLifetime
{
    private TwoBrokers _both = null!;
    private OldKafkaProxy _proxy = null!;

    private Site Source => _both.Source;

    private Site Copy => _both.Copy;

    private MirrorSource Login => _both.Login with { Bootstrap = _proxy.Address };

    public async ValueTask InitializeAsync()
    {
        _both = await TwoBrokers.StartAsync();
        _proxy = new OldKafkaProxy(Source.GuardedPort);
        await Source.StopAsync();
        await Source.StartAsync(("advertised_listeners", $"guarded={_proxy.Address}"));
        foreach (var (topic, user) in new[] { ("idle", "ben"), ("orders", "anna") })
        {
            await Source.CreateAsync(topic, 1, ("min.insync.replicas", "1"));
            await Source.ProduceAsync(topic, 0, "a");
            await Source.Api.ChangeAsync($"PUT users/{user}", new SetPassword(Api.Password));
        }

        await Source.AllowAsync(
            new("User:mirror", "Cluster", "kafka-cluster", "Alter"),
            new("User:anna", "Topic", "orders", "Read")
        );
    }

    public async ValueTask DisposeAsync()
    {
        await _both.DisposeAsync();
        await _proxy.DisposeAsync();
    }

    [Theory]
    [InlineData("no leader at the source", true)]
    [InlineData("no leader at the source", false)]
    [InlineData("no fetches", true)]
    [InlineData("no fetches", false)]
    [InlineData("no topic is visible", false)]
    public async Task Rights_go_while_logs_cannot_be_compared(string trouble, bool tellsHistory)
    {
        await MirrorAsync(tellsHistory);
        if (trouble == "no leader at the source")
        {
            _proxy.OnMetadata = answer =>
                answer.Topics.Find(topic => topic.Name == "idle")?.Partitions[0].LeaderId = -1;
        }
        else
        {
            var operation = trouble == "no fetches" ? "Read" : "All";
            await Source.AllowAsync(new AclInfo("User:mirror", "Topic", "*", operation) { Permission = "Deny" });
            await _both.UntilAsync(status => status.Topics.All(topic => topic.State == "failing"));
        }

        await Source.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna");
        await Source.Api.ChangeAsync("DELETE users/ben");
        await Source.Api.ChangeAsync("PUT users/anna", new SetPassword("another-password"));
        await Source.SetQuotaAsync("anna", 7);

        // A round sets the quotas last.
        await Copy.Api.UntilAsync<Page<QuotaInfo>>("quotas", page => page.Items.Any(q => q.Entity["user"] == "anna"));
        Assert.Equal(7, await Copy.QuotaAsync("anna"));
        Assert.Empty(await Copy.AllowedAsync("Read Topic orders"));
        Assert.False(await Copy.LogsInAsync("ben", Api.Password));
        Assert.False(await Copy.LogsInAsync("anna", Api.Password));
        Assert.True(await Copy.LogsInAsync("anna", "another-password"));
    }

    [Fact]
    public async Task A_rule_goes_while_a_partition_has_no_leader_here()
    {
        await using var nodes = await ThreeNodes.StartAsync();
        var api = nodes[1];
        await api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", Login, Acls: true));
        await api.UntilAsync<MirrorStatus>("mirrors/old", status =>
            status is { Topics.Count: 2, Mirror.LagRecords: 0 }
        );
        await api.AskAsync<StartedMoves>("POST cluster/moves", new StartMoves([new("idle", 0, To: [3])]));
        await api.UntilAsync<MoveProgress>("cluster/moves", moves => moves.Partitions == 0);
        await nodes.StopAsync(3);
        await api.UntilAsync<MirrorStatus>("mirrors/old", status =>
            status.Problems.Any(problem => problem is { Reason: "partition_offline", Topic: "idle" })
        );
        Assert.Contains(await api.ListAsync<AclInfo>("acls"), rule => rule.Principal == "User:anna");

        await Source.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna");

        await api.UntilAsync<Page<AclInfo>>("acls", page => page.Items.All(rule => rule.Principal != "User:anna"));
    }

    [Fact]
    public async Task A_source_that_has_lost_all_topics_and_rules_locks_nobody_out()
    {
        await MirrorAsync(tellsHistory: false);

        await Source.Api.ChangeAsync("DELETE topics/idle");
        await Source.Api.ChangeAsync("DELETE topics/orders");
        await Source.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna");

        await _both.UntilAsync(status => status.Problems.Any(problem => problem.Reason == "source_went_back"));
        await _both.PromoteAsync(new PromoteMirror(Force: true));
        Assert.Single(await Copy.AllowedAsync("Read Topic orders"));
    }

    /// <param name="tellsHistory">False takes the tagged fields out of Metadata, so that the source looks like Kafka.</param>
    private async Task MirrorAsync(bool tellsHistory)
    {
        _proxy.Newest[ApiKey.Metadata] = (short)(tellsHistory ? 11 : 8);
        await Copy.Api.AskAsync<MirrorPlan>(
            "POST mirrors",
            new CreateMirror("old", Login, Acls: true, Quotas: true, Schemas: false, Users: true)
        );
        await _both.CopiedAsync(1, 1);
        await Copy.RoundAsync(Source);
        Assert.Single(await Copy.AllowedAsync("Read Topic orders"));
    }
}
