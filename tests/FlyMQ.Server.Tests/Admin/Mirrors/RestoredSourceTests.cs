using FlyMQ.Admin.Contracts;
using FlyMQ.Server.Tests.Admin.Queues;
using FlyMQ.Server.Tests.Admin.Routes;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>A source that has gone back to a backup does not take its copy along.</summary>
[Trait("long", "mirrors")]
public sealed class RestoredSourceTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Nothing_is_taken_until_the_cut_topic_is_deleted(bool growsWhileCopyIsDown)
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        using var backup = new TempFolder();
        await Task.WhenAll(source.CreateAsync("jobs", 1), source.CreateAsync("idle", 1, ("retention.ms", "-1")));
        await source.ProduceAsync("idle", 0, "a", "b");
        await WorkAsync(source, "ben", round: 1);
        await source.StopAsync();
        CopyFiles(source.Folder, backup.Path);
        await source.StartAsync();
        await WorkAsync(source, "anna", round: 2);
        await source.Api.ChangeAsync("DELETE users/ben");
        await copy.MirrorAsync(source, users: true);
        await both.CommittedAsync("billing", 2);
        await Until.TrueAsync(async () => (await copy.Api.ListAsync<GroupInfo>("groups")).Count == 2, "the groups");
        var newest = await StateAsync(source);
        await Until.TrueAsync(async () => (await StateAsync(copy)).SequenceEqual(newest), "the whole copy");

        await (growsWhileCopyIsDown ? copy.StopAsync() : Task.CompletedTask);
        await source.StopAsync();
        Array.ForEach(Directory.GetFiles(source.Folder, "*", SearchOption.AllDirectories), File.Delete);
        CopyFiles(backup.Path, source.Folder);
        await source.StartAsync();
        if (growsWhileCopyIsDown)
        {
            await source.ProduceAsync("jobs", 0, "x", "y", "z");
            await copy.StartAsync();
        }

        await both.UntilAsync(status =>
            status.Topics[1].State == "stopped" && status.Problems.All(p => p.Reason != "source_unreachable")
        );
        // The first id means the same on both sides, and the second is new here.
        await SchemaFollowingTests.RegisterAsync(source, "idle-value", SchemaFollowingTests.Record("f2"));
        var id = await SchemaFollowingTests.RegisterAsync(source, "idle-value", SchemaFollowingTests.Record("f3"));
        await source.ProduceAsync("idle", 0, "c");
        await both.CopiedAsync(3, 2);
        // Every kind of round has its turn.
        await Task.Delay(TimeSpan.FromSeconds(3), TestContext.Current.CancellationToken);

        Assert.Equal(newest, await StateAsync(copy));
        Assert.Contains("f3", await SchemaFollowingTests.AskAsync(copy, $"GET /schemas/ids/{id}/schema"));
        var status = await both.UntilAsync(s => s.Problems.Any(p => p.Reason == "source_went_back"));
        Assert.Equal("jobs", status.Problems.Single(p => p.Reason == "source_went_back").Topic);
        await copy.Api.RefusesAsync(
            "POST mirrors/old/promotion",
            new PromoteMirror(["idle"], QuietSeconds: 0),
            409,
            "Delete jobs here"
        );
        Assert.Equal(newest, await StateAsync(copy));

        await copy.Api.ChangeAsync("DELETE topics/jobs");
        await both.CommittedAsync("billing", 1);
        await copy.RoundAsync(source);
        Assert.True(await copy.LogsInAsync("ben", Api.Password));
    }

    [Fact]
    public async Task A_topic_that_is_created_again_holds_no_revocation_back()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        await source.CreateAsync("orders", 1);
        await source.ProduceAsync("orders", 0, "a", "b");
        await source.AllowAsync(new AclInfo("User:anna", "Topic", "orders", "Read"));
        await copy.MirrorAsync(source);
        await both.CopiedAsync(2);
        await source.Api.ChangeAsync("DELETE topics/orders");
        await source.CreateAsync("orders", 1);
        await both.UntilAsync(status => status.Topics[0].State == "stopped");

        await source.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna");
        await copy.RoundAsync(source);

        Assert.Empty(await copy.AllowedAsync("Read Topic orders"));
    }

    /// <summary>Changes each kind of state that follows.</summary>
    private static async Task WorkAsync(Site site, string user, int round)
    {
        await site.Api.ChangeAsync($"PUT users/{user}", new SetPassword(Api.Password));
        await site.AllowAsync(new AclInfo($"User:{user}", "Topic", "idle", "Read"));
        await site.SetQuotaAsync("carl", round);
        await site.Api.ChangeAsync(
            "PATCH topics/idle/configs",
            $$$"""{"configs": {"retention.ms": "{{{round}}}0000d"}}"""
        );
        await site.Kafka.CommitAsync("billing", "idle", round);
        await SchemaFollowingTests.RegisterAsync(site, "jobs-value", SchemaFollowingTests.Record($"f{round}"));
        await using var queue = new QueueScene(site.Api, site.Broker.Listeners[0].Advertised.Port, "jobs");
        await queue.ProduceAsync(0, ($"dead{round}", 0));
        await (await queue.TakeAsync()).RejectAsync();
        await Until.TrueAsync(
            async () => (await site.Api.ListAsync<DeadJob>("groups/jobs/dead")).Count == round,
            "the dead job"
        );
    }

    private static async Task<List<string>> StateAsync(Site site) =>
        [
            string.Join(' ', (await site.Api.ListAsync<UserInfo>("users")).Select(user => user.Name)),
            string.Join(' ', await site.AllowedAsync("Read Topic idle")),
            $"quota {await site.QuotaAsync("carl")}",
            $"retention {(await site.Api.ListAsync<ConfigInfo>("topics/idle/configs")).Single(c => c.Name == "retention.ms").Value}",
            $"offset {string.Join(' ', await site.Kafka.CommittedAsync("billing"))}",
            $"dead {string.Join(' ', (await site.Api.ListAsync<DeadJob>("groups/jobs/dead")).Select(job => job.Offset).Order())}",
            await SchemaFollowingTests.AskAsync(site, "GET /subjects/jobs-value/versions"),
        ];

    private static void CopyFiles(string from, string to)
    {
        foreach (var file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(to, Path.GetRelativePath(from, file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }
    }
}
