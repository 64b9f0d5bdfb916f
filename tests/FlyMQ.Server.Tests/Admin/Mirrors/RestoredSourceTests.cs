using FlyMQ.Admin.Contracts;
using FlyMQ.Hosting.Running;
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
        await RestoreAsync(source, backup.Path);
        if (growsWhileCopyIsDown)
        {
            await source.ProduceAsync("jobs", 0, "x", "y", "z");
            await copy.StartAsync();
        }

        await both.UntilAsync(status =>
            status.Topics[1].State == "stopped" && status.Problems.All(p => p.Reason != "source_unreachable")
        );
        await both.UntilAsync(status => status.Problems.Any(p => p is { Reason: "source_went_back", Topic: null }));
        Assert.Equal(newest, await StateAsync(copy));

        // From here on only the logs tell, as with Kafka.
        await copy.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(AcceptRestore: true));
        // The first id means the same on both sides, and the second is new here.
        await SchemaFollowingTests.RegisterAsync(source, "idle-value", SchemaFollowingTests.Record("f2"));
        var id = await SchemaFollowingTests.RegisterAsync(source, "idle-value", SchemaFollowingTests.Record("f3"));
        await source.ProduceAsync("idle", 0, "c");
        await both.CopiedAsync(3, 2);
        // Every kind of round has its turn.
        await Task.Delay(TimeSpan.FromSeconds(3), TestContext.Current.CancellationToken);

        Assert.Equal(newest, await StateAsync(copy));
        Assert.Contains("f3", await SchemaFollowingTests.AskAsync(copy, $"GET /schemas/ids/{id}/schema"));
        await both.UntilAsync(status =>
            status.Problems.Where(p => p.Reason == "source_went_back").Select(p => p.Topic).SequenceEqual(["jobs"])
        );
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

    [Theory]
    [InlineData("a copy of the folder")]
    [InlineData("a copy that has overtaken the original")]
    [InlineData("a backup")]
    public async Task A_restore_that_cuts_no_log_is_followed_only_once_it_is_accepted(string kind)
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        using var folder = new TempFolder();
        var backup = Path.Combine(folder.Path, "backup");
        await source.CreateAsync("idle", 1);
        await source.ProduceAsync("idle", 0, "a", "b");
        await source.AllowAsync(new AclInfo("User:anna", "Topic", "idle", "Read"));
        await source.Kafka.CommitAsync("billing", "idle", 1);
        await copy.MirrorAsync(source);
        await both.CommittedAsync("billing", 1);
        if (kind == "a backup")
        {
            // Only an offset changes after it.
            FolderBackup.Write(SharedBroker.OptionsOf(source.Folder, []), backup);
        }
        else
        {
            await source.StopAsync();
            CopyFiles(source.Folder, backup);
            await source.StartAsync();
            await source.Api.AskAsync<AclChange>("DELETE acls?principal=User:anna");
            await copy.RoundAsync(source);
        }

        await source.Kafka.CommitAsync("billing", "idle", 2);
        await both.CommittedAsync("billing", 2);
        var allowed = await source.AllowedAsync("Read Topic idle");

        var overtakes = kind == "a copy that has overtaken the original";
        await (overtakes ? copy.StopAsync() : Task.CompletedTask);
        await RestoreAsync(source, backup);
        if (overtakes)
        {
            for (var rate = 1; rate < 50; rate++)
            {
                await source.SetQuotaAsync("carl", rate);
            }

            await source.StopAsync();
            await Task.WhenAll(source.StartAsync(), copy.StartAsync());
        }

        await both.UntilAsync(status => status.Problems.Any(problem => problem.Reason == "source_went_back"));
        await copy.Api.RefusesAsync("POST mirrors/old/promotion", new PromoteMirror(QuietSeconds: 2), 409, "restored");
        Assert.Equal(allowed, await copy.AllowedAsync("Read Topic idle"));
        Assert.Equal([2], await copy.Kafka.CommittedAsync("billing"));

        await copy.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(AcceptRestore: true));
        await both.CommittedAsync("billing", 1);
        await copy.RoundAsync(source);
        Assert.Single(await copy.AllowedAsync("Read Topic idle"));
        await both.UntilAsync(status => status.Problems.Count == 0);
    }

    [Theory]
    [InlineData("a schema")]
    [InlineData("a group's key")]
    public async Task A_snapshot_that_lacks_only_the_last_change_is_noticed(string change)
    {
        await using var both = await TwoBrokers.StartAsync();
        var (source, copy) = (both.Source, both.Copy);
        using var folder = new TempFolder();
        var snapshot = Path.Combine(folder.Path, "snapshot");
        await source.CreateAsync("idle", 1);
        await source.Kafka.CommitAsync("billing", "idle", 0);
        await copy.MirrorAsync(source);
        await both.CommittedAsync("billing", 0);
        // The group gets its rules by name, which moves the mark too.
        await copy.RoundAsync(source);
        FolderBackup.Write(SharedBroker.OptionsOf(source.Folder, []), snapshot);
        File.Delete(Path.Combine(snapshot, "origin"));
        await (
            change == "a schema"
                ? (Task)SchemaFollowingTests.RegisterAsync(source, "orders-value", SchemaFollowingTests.Record("f1"))
                : source.Api.ChangeAsync(
                    "PATCH groups/billing/configs",
                    """{"configs": {"consumer.session.timeout.ms": "50000"}}"""
                )
        );
        var newest = await ChangeAsync(source);
        await Until.TrueAsync(async () => await ChangeAsync(copy) == newest, "the change");

        await RestoreAsync(source, snapshot);

        await both.UntilAsync(status => status.Problems.Any(problem => problem.Reason == "source_went_back"));
        Assert.NotEqual(newest, await ChangeAsync(source));
        Assert.Equal(newest, await ChangeAsync(copy));

        async Task<string?> ChangeAsync(Site site) =>
            change == "a schema"
                ? await SchemaFollowingTests.AskAsync(site, "GET /subjects/orders-value/versions")
                : (await site.Api.ListAsync<ConfigInfo>("groups/billing/configs"))
                    .Single(config => config.Name == "consumer.session.timeout.ms")
                    .Value;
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

    private static async Task RestoreAsync(Site site, string backup)
    {
        await site.StopAsync();
        Array.ForEach(Directory.GetFiles(site.Folder, "*", SearchOption.AllDirectories), File.Delete);
        CopyFiles(backup, site.Folder);
        await site.StartAsync();
    }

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
