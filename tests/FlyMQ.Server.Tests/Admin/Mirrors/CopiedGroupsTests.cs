using System.Net;
using FlyMQ.Admin.Contracts;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Server.Tests.Admin.Queues;
using FlyMQ.Server.Tests.Buckets;
using FlyMQ.TestKit.Wire;
using Wire = FlyMQ.TestKit.Wire.Client;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>What becomes of a copied group over time: outages, deletions, restores, wrong clocks and failing back.</summary>
[Trait("long", "mirrors")]
public sealed class CopiedGroupsTests
{
    private const int RetentionMs = 3000;

    private static readonly PromoteMirror AtOnce = new(QuietSeconds: 0);

    [Fact]
    public async Task Dead_letters_of_either_site_are_redriven_once_but_not_into_a_later_topic()
    {
        await using var both = await TwoBrokers.StartAsync();
        var (first, second) = (both.Source, both.Copy);
        await WithLettersAsync(first);
        await RejectAsync(first);
        await both.MirrorAsync();
        await both.CopiedAsync(1, 1);
        await both.PromoteAsync(AtOnce);
        await second.Api.ChangeAsync("DELETE mirrors/old");
        await second.StopAsync();
        await second.StartAsync();
        Assert.Equal((1, 0, 0), await RedriveAsync(second));
        Assert.Equal(0, await AcceptAsync(second));
        await RejectAsync(second);

        await first.Api.ChangeAsync("DELETE topics/jobs");
        await first.Api.ChangeAsync("DELETE topics/dlq.jobs");
        var back = new CreateMirror("old", new($"127.0.0.1:{PortOf(second)}"));
        await first.Api.AskAsync<MirrorPlan>("POST mirrors", back);
        await TwoBrokers.PromoteAsync(first.Api, AtOnce);
        Assert.Equal((1, 1, 0), await RedriveAsync(first));
        Assert.Equal(1, await AcceptAsync(first));

        await first.Api.ChangeAsync("DELETE topics/jobs");
        await first.CreateAsync("jobs", 1);
        await first.ProduceAsync("jobs", 0, "other", "other");
        await ResetAsync(first, "jobs", 2);
        Assert.Equal((0, 0, 2), await RedriveAsync(first));
    }

    [Theory]
    [InlineData("jobs", "dlq.jobs")]
    [InlineData("dlq.jobs", "jobs")]
    public async Task A_letter_that_the_source_has_used_stays_used_when_topics_are_promoted_apart(
        string one,
        string other
    )
    {
        await using var both = await TwoBrokers.StartAsync();
        await WithLettersAsync(both.Source);
        await RejectAsync(both.Source);
        Assert.Equal((1, 0, 0), await RedriveAsync(both.Source));
        await AcceptAsync(both.Source);
        await both.MirrorAsync();
        await both.CopiedAsync(1, 1);

        await both.PromoteAsync(AtOnce with { Topics = [one] });
        await both.PromoteAsync(AtOnce with { Topics = [other] });

        Assert.Equal((0, 1, 0), await RedriveAsync(both.Copy));
    }

    [Fact]
    public async Task An_offset_outlasts_an_outage_of_the_source_and_expires_a_whole_retention_after_the_promotion()
    {
        await using var both = await WithShortRetentionAsync();
        await both.Source.Kafka.CommitAsync("billing", "jobs", 1);
        await both.MirrorAsync();
        await both.CommittedAsync("billing", 1);
        await both.Source.StopAsync();
        await OutlastAsync(both.Copy);
        Assert.Equal([1], await both.Copy.Kafka.CommittedAsync("billing"));

        var before = TimeProvider.System.GetTimestamp();
        await both.PromoteAsync(new PromoteMirror(Force: true));

        await both.CommittedAsync("billing");
        Assert.InRange(TimeProvider.System.GetElapsedTime(before).TotalMilliseconds, RetentionMs, double.MaxValue);
    }

    [Fact]
    public async Task A_group_that_the_source_has_deleted_goes_unless_it_was_used_here_or_its_topic_is_gone_too()
    {
        await using var both = await WithShortRetentionAsync();
        var source = both.Source;
        await source.CreateAsync("lost", 1);
        await source.Kafka.CommitAsync("kept", "jobs", 1);
        await source.Kafka.CommitAsync("deleted", "jobs", 1);
        await source.Kafka.CommitAsync("orphan", "lost", 0);
        await ResetAsync(source, "jobs", 1);
        await ResetAsync(source, "used", 1);
        await both.MirrorAsync();
        await GroupsAsync(both.Copy, "deleted", "jobs", "kept", "orphan", "used");
        await ResetAsync(both.Copy, "used", 2);

        await source.Api.ChangeAsync("DELETE topics/lost");
        await both.UntilAsync(status => status.Problems.Any(problem => problem.Reason == "source_topic_missing"));
        foreach (var group in new[] { "used", "deleted", "jobs" })
        {
            await source.Api.ChangeAsync($"DELETE groups/{group}");
        }

        await GroupsAsync(both.Copy, "kept", "orphan", "used");
    }

    [Fact]
    public async Task A_copied_group_gives_way_to_one_of_the_other_kind_and_one_that_was_used_here_does_not()
    {
        await using var both = await TwoBrokers.StartAsync();
        var source = both.Source;
        await source.CreateAsync("jobs", 1);
        await source.ProduceAsync("jobs", 0, "a", "b", "c");
        await source.Kafka.CommitAsync("jobs", "jobs", 3);
        await both.MirrorAsync();
        await both.CommittedAsync("jobs", 3);

        await source.Api.ChangeAsync("DELETE groups/jobs");
        await ResetAsync(source, "jobs", 1);
        await Until.TrueAsync(async () => await PositionAsync(PortOf(both.Copy)) == 1, "the share group");
        await source.Api.ChangeAsync("DELETE groups/jobs");
        await source.Kafka.CommitAsync("jobs", "jobs", 2);
        await Until.TrueAsync(async () => await PositionAsync(PortOf(both.Copy)) is null, "the consumer group");
        await both.CommittedAsync("jobs", 2);

        await both.Copy.Kafka.CommitAsync("jobs", "jobs", 3);
        await source.Api.ChangeAsync("DELETE groups/jobs");
        await ResetAsync(source, "jobs", 0);
        await both.UntilAsync(status =>
            status.Problems.Any(problem => problem.Summary.Contains("Delete it here", StringComparison.Ordinal))
        );
        Assert.Equal([3], await both.Copy.Kafka.CommittedAsync("jobs"));
        await both.Copy.Api.ChangeAsync("DELETE groups/jobs");
        await both.PromoteAsync(AtOnce);
        Assert.Equal(0, await PositionAsync(PortOf(both.Copy)));
    }

    [Fact]
    public async Task Groups_follow_again_after_the_copy_is_restored_from_its_bucket()
    {
        using var store = new WatchedStore();
        await using var source = new Site();
        await source.StartAsync();
        await source.CreateAsync("jobs", 1);
        await source.ProduceAsync("jobs", 0, "a", "b", "c");
        await source.Kafka.CommitAsync("billing", "jobs", 1);
        await ResetAsync(source, "jobs", 1);
        var address = new MirrorSource($"127.0.0.1:{PortOf(source)}");
        await using var lost = await new TieredNode(store).StartAsync();
        (await lost.CliAsync("cluster alter --config backup.enable=true")).Succeeded();
        await lost.Api.AskAsync<MirrorPlan>("POST mirrors", new CreateMirror("old", address));
        await Until.TrueAsync(async () => await PositionAsync(lost.Port) == 1, "the position");
        await lost.UntilSavedAsync("jobs", end: 3);
        await lost.MomentAsync();
        await lost.EndAsync();
        await source.Kafka.CommitAsync("billing", "jobs", 2);
        await ResetAsync(source, "jobs", 2);

        await using var restored = new TieredNode(store);
        await restored.RestoreAsync();
        await restored.StartAsync();
        await restored.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(Source: address));

        Assert.Empty(await TwoBrokers.PromoteAsync(restored.Api, AtOnce));
        Assert.Equal([2], await restored.Kafka.CommittedAsync("billing"));
        Assert.Equal(2, await PositionAsync(restored.Port));
    }

    [Fact]
    public async Task Share_groups_follow_after_the_clock_is_set_back_and_after_a_restart()
    {
        await using var both = await TwoBrokers.StartAsync();
        var clock = new JumpingClock(TimeProvider.System);
        clock.SetAhead(TimeSpan.FromHours(1));
        await both.Copy.StopAsync();
        both.Copy.Time = clock;
        await both.Copy.StartAsync();
        await both.Source.CreateAsync("jobs", 1);
        await both.Source.ProduceAsync("jobs", 0, "a", "b", "c");
        await both.MirrorAsync();
        await FollowsAsync(2);

        clock.SetAhead(TimeSpan.Zero);
        await FollowsAsync(3);
        await both.Copy.StopAsync();
        await both.Copy.StartAsync();
        await FollowsAsync(1);

        async Task FollowsAsync(long offset)
        {
            await ResetAsync(both.Source, "jobs", offset);
            await Until.TrueAsync(
                async () => await PositionAsync(PortOf(both.Copy)) == offset,
                $"the position {offset}"
            );
        }
    }

    [Fact]
    public async Task A_promotion_gives_each_warning_once()
    {
        await using var both = await TwoBrokers.StartAsync();
        await both.Source.CreateAsync("jobs", 1);
        await both.Source.Api.AskAsync<AclChange>("DELETE acls?resource_type=Cluster&operation=DescribeConfigs");
        await both.MirrorAsync();

        Assert.Equal(["group_keys_left_out"], (await both.PromoteAsync(AtOnce)).Select(warning => warning.Reason));
    }

    private static int PortOf(Site site) => site.Broker.Listeners[0].Advertised.Port;

    private static async Task<TwoBrokers> WithShortRetentionAsync()
    {
        var both = await TwoBrokers.StartAsync();
        await both.Copy.StopAsync();
        both.Copy.Change = options =>
            options with
            {
                Groups = options.Groups with
                {
                    Groups = options.Groups.Groups with { OffsetsRetentionMs = RetentionMs },
                },
            };
        await both.Copy.StartAsync(("offsets.retention_check_interval_ms", "50"));
        await both.Source.CreateAsync("jobs", 1);
        await both.Source.ProduceAsync("jobs", 0, "a", "b");
        return both;
    }

    /// <summary>Waits until an offset that is committed now has expired.</summary>
    private static async Task OutlastAsync(Site site)
    {
        await site.Kafka.CommitAsync("own", "jobs", 1);
        await Until.TrueAsync(async () => await site.Kafka.CommittedAsync("own") is [], "the expiry");
    }

    private static Task GroupsAsync(Site site, params string[] groups) =>
        Until.TrueAsync(
            async () => (await site.Api.ListAsync<GroupInfo>("groups")).Select(g => g.Id).Order().SequenceEqual(groups),
            $"the groups {string.Join(", ", groups)}"
        );

    private static Task<Wire> ConnectAsync(int port) => Wire.ConnectAsync(new IPEndPoint(IPAddress.Loopback, port));

    /// <summary>Sets a share group's position in the topic <c>jobs</c>, and creates the group if there is none.</summary>
    private static async Task ResetAsync(Site site, string group, long offset)
    {
        await using var wire = await ConnectAsync(PortOf(site));
        var request = new AlterShareGroupOffsetsRequest
        {
            GroupId = group,
            Topics = [new() { TopicName = "jobs", Partitions = [new() { StartOffset = offset }] }],
        };
        await wire.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = [group] });
        await Until.TrueAsync(async () => (await wire.AskAsync(request)).ErrorCode == ErrorCode.None, "the reset");
    }

    /// <summary>The start offset of the share group <c>jobs</c>. Null if there is none.</summary>
    private static async Task<long?> PositionAsync(int port)
    {
        await using var wire = await ConnectAsync(port);
        var answer = await wire.AskAsync(
            new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = "jobs", Topics = null }] }
        );
        return answer.Groups[0].Topics is [{ Partitions: [var partition] }] ? partition.StartOffset : null;
    }

    private static async Task WithLettersAsync(Site site)
    {
        await site.CreateAsync("jobs", 1);
        await site.CreateAsync("dlq.jobs", 1, ("errors.deadletterqueue.group.enable", "true"));
        await using var queue = new QueueScene(site.Api, PortOf(site), "jobs");
        await queue.ConfigureAsync(
            ("errors.deadletterqueue.topic.name", "dlq.jobs"),
            ("share.dead.jobs.keep", "false")
        );
    }

    /// <summary>Adds a job, and waits until it is finished with a letter.</summary>
    private static async Task RejectAsync(Site site)
    {
        await using var queue = new QueueScene(site.Api, PortOf(site), "jobs");
        await queue.ProduceAsync(0, ("bad", 0));
        var job = await queue.TakeAsync();
        await job.RejectAsync();
        await Until.TrueAsync(async () => await PositionAsync(PortOf(site)) > job.Offset, "the letter");
    }

    private static async Task<long> AcceptAsync(Site site)
    {
        await using var queue = new QueueScene(site.Api, PortOf(site), "jobs");
        var job = await queue.TakeAsync();
        await job.AcceptAsync();
        return job.Offset;
    }

    private static async Task<(long Redriven, long Earlier, long Deleted)> RedriveAsync(Site site)
    {
        var result = await site.Api.AskAsync<RedriveResult>("POST groups/jobs/redrive", new RedriveLetters());
        return (result.Redriven, result.RedrivenBefore, result.Deleted);
    }
}
