using System.Net;
using FlyMQ.Admin.Contracts;
using FlyMQ.Hosting.Composition;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Server.Tests.Admin.Queues;
using FlyMQ.TestKit.Wire;
using Wire = FlyMQ.TestKit.Wire.Client;

namespace FlyMQ.Server.Tests.Admin.Mirrors;

/// <summary>Share groups, and the keys of all groups, follow their source.</summary>
[Trait("long", "mirrors")]
public sealed class MirroredQueueTests
{
    private const int Tomorrow = 86_400;

    [Fact]
    public async Task A_group_that_would_be_copied_again_cannot_be_deleted()
    {
        await using var both = await TwoBrokers.StartAsync();
        var copy = both.Copy;
        await both.Source.CreateAsync("jobs", 1);
        await using (var there = QueueAt(both.Source))
        {
            await there.ProduceAsync(0, ("dead", 0), ("open", 0));
            await (await there.TakeAsync()).RejectAsync();
        }

        await both.Source.Kafka.CommitAsync("billing", "jobs", 1);
        await both.MirrorAsync();
        await DeadAsync(copy, 0);
        await both.CommittedAsync("billing", 1);

        await copy.Api.RefusesAsync("DELETE groups/billing", null, 409, "follows the mirror old");
        await copy.Api.RefusesAsync("DELETE groups/jobs", null, 409, "follows the mirror old");
        await using var wire = await Wire.ConnectAsync(
            new IPEndPoint(IPAddress.Loopback, copy.Broker.Listeners[0].Advertised.Port)
        );
        var offset = new OffsetDeleteRequest
        {
            GroupId = "billing",
            Topics = [new() { Name = "jobs", Partitions = [new()] }],
        };
        var position = new DeleteShareGroupOffsetsRequest { GroupId = "jobs", Topics = [new() { TopicName = "jobs" }] };
        Assert.Equal(ErrorCode.PolicyViolation, (await wire.AskAsync(offset)).ErrorCode);
        Assert.Equal(ErrorCode.PolicyViolation, (await wire.AskAsync(position)).ErrorCode);

        await copy.Kafka.CommitAsync("billing", "jobs", 2);
        Assert.Contains("it follows anew", await copy.Api.ChangeAsync("DELETE groups/billing"));
        await both.CommittedAsync("billing", 1);
        await copy.Api.ChangeAsync("PATCH mirrors/old", new ChangeMirror(Groups: "jobs"));
        Assert.DoesNotContain("follows", await copy.Api.ChangeAsync("DELETE groups/billing"));
    }

    [Theory]
    [InlineData("jobs")]
    [InlineData("billing")]
    public async Task A_promotion_waits_while_members_here_keep_a_group_from_its_positions(string group)
    {
        await using var both = await TwoBrokers.StartAsync();
        var copy = both.Copy;
        await both.Source.CreateAsync("jobs", 1);
        await using (var there = QueueAt(both.Source))
        {
            await there.ProduceAsync(0, ("dead", 0), ("open", 0));
            await (await there.TakeAsync()).RejectAsync();
        }

        await both.Source.Kafka.CommitAsync("billing", "jobs", 1);
        await using var wire = await Wire.ConnectAsync(
            new IPEndPoint(IPAddress.Loopback, copy.Broker.Listeners[0].Advertised.Port)
        );
        await Until.TrueAsync(async () => await BeatAsync(epoch: 0) == ErrorCode.None, "the member");
        await both.MirrorAsync();
        await both.CopiedAsync(2);
        var promotion = new PromoteMirror(QuietSeconds: 0);

        await Until.TrueAsync(
            async () =>
            {
                var answer = await copy.Api.AskAsync<MirrorPromotion>("POST mirrors/old/promotion", promotion);
                Assert.False(answer.Done);
                return answer.WaitingFor.Any(finding => finding.Summary.StartsWith($"The group {group} has members"));
            },
            "the reason"
        );

        await BeatAsync(epoch: -1);
        await both.PromoteAsync(promotion);
        Assert.Equal([1], await copy.Kafka.CommittedAsync("billing"));
        await DeadAsync(copy, 0);

        async Task<ErrorCode> BeatAsync(int epoch)
        {
            const string Member = "bWVtYmVyLW9mLWEtdGVzdA";
            await wire.AskAsync(new FindCoordinatorRequest { CoordinatorKeys = [group] });
            return group == "jobs"
                ? (
                    await wire.AskAsync(
                        new ShareGroupHeartbeatRequest
                        {
                            GroupId = group,
                            MemberId = Member,
                            MemberEpoch = epoch,
                            SubscribedTopicNames = ["other"],
                        }
                    )
                ).ErrorCode
                : (
                    await wire.AskAsync(
                        new ConsumerGroupHeartbeatRequest
                        {
                            GroupId = group,
                            MemberId = Member,
                            MemberEpoch = epoch,
                            RebalanceTimeoutMs = 1000,
                            SubscribedTopicNames = ["other"],
                            TopicPartitions = [],
                        }
                    )
                ).ErrorCode;
        }
    }

    [Fact]
    public async Task After_a_forced_promotion_workers_get_the_unfinished_jobs_and_no_others()
    {
        await using var both = await TwoBrokers.StartAsync(true, ("groups.share.delay_max_ms", "0"));
        await both.Source.CreateAsync("jobs", 1);
        await using (var there = QueueAt(both.Source))
        {
            await there.ProduceAsync(
                0,
                ("done", 0),
                ("dead", 0),
                ("later", Tomorrow),
                ("open", 0),
                ("done", 0),
                ("new", 0)
            );
            await (await there.TakeAsync()).AcceptAsync();
            await (await there.TakeAsync()).RejectAsync();
            Assert.Equal(3, (await there.TakeAsync()).Offset);
            await (await there.TakeAsync()).AcceptAsync();
            await there.ConfigureAsync(("share.auto.offset.reset", "latest"));
        }

        await both.MirrorAsync();
        await DeadAsync(both.Copy, 1);
        await KeysAsync(both.Copy, "jobs", "share.auto.offset.reset=latest", "share.delay.max.ms=-1");
        await both.Source.StopAsync();
        await both.PromoteAsync(new PromoteMirror(Force: true));

        await using var here = QueueAt(both.Copy);
        await here.ProduceAsync(0, ("here", 0));
        Assert.Equal([3, 5, 6], await AcceptAsync(here, 3));
        await both.Copy.Api.AskAsync<DeadJobsResult>("POST groups/jobs/dead/redrive", new ChooseDeadJobs());
        Assert.Equal([1], await AcceptAsync(here, 1));
        Assert.Equal(1, (await both.Copy.Api.GetAsync<QueueInfo>("groups/jobs/queue")).Records.Delayed);
    }

    [Fact]
    public async Task A_job_that_the_source_compacts_before_its_group_has_read_it_is_dead_here()
    {
        await using var both = await TwoBrokers.StartAsync();
        var source = both.Source;
        await source.StopAsync();
        await source.StartAsync(("storage.cleaner_backoff_ms", "20"));
        await source.CreateAsync("jobs", 1, ("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0"));
        var log = ((BrokerHost)source.Broker).Kafka.Partitions.Find("jobs", 0)!.Log;
        await using (var there = QueueAt(source))
        {
            await there.ProduceAsync(0, ("done", 0));
            await AcceptAsync(there, 1);
            await there.LeaveAsync();
            await there.ProduceAsync(0, ("twice", 0));
            await there.ProduceAsync(0, ("twice", 0));
            log.EndSegment();
            await there.ProduceAsync(0, ("last", 0));
        }

        await Until.TrueAsync(() => Task.FromResult(log.CleanedRecords == 1), "the compaction");
        await both.MirrorAsync();
        await both.CopiedAsync(4);
        await DeadAsync(both.Copy);
        Assert.Empty(await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0)));

        await using var here = QueueAt(both.Copy);
        Assert.Equal([2, 3], await AcceptAsync(here, 2));
        Assert.Equal(["0@1 compacted gone"], await DeadJobRouteTests.ListAsync(both.Copy.Api, "jobs"));
    }

    [Fact]
    public async Task Redrives_discards_and_a_reset_follow_and_a_promotion_takes_the_last_state()
    {
        await using var both = await TwoBrokers.StartAsync();
        var api = both.Source.Api;
        await RejectAllAsync(both, jobs: 4);
        await api.AskAsync<DeadJobsResult>(
            "POST groups/jobs/dead/redrive",
            new ChooseDeadJobs(Jobs: [new("jobs", 0, 0)])
        );
        await api.AskAsync<DeadJobsResult>(
            "POST groups/jobs/dead/discard",
            new ChooseDeadJobs(Jobs: [new("jobs", 0, 1)])
        );
        await DeadAsync(both.Copy, 2, 3);

        await api.AskAsync<ResetResult>("POST groups/jobs/reset", new ResetOffsets("offset", Offset: 3));
        Assert.Empty(await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0)));

        Assert.Equal([2], (await both.Copy.Api.ListAsync<DeadJob>("groups/jobs/dead")).Select(job => job.Offset));
        await using var here = QueueAt(both.Copy);
        Assert.Equal([3], await AcceptAsync(here, 1));
    }

    [Fact]
    public async Task What_is_changed_here_stays_and_the_status_says_so()
    {
        await using var both = await TwoBrokers.StartAsync();
        await RejectAllAsync(both, jobs: 2);
        await ConfigureAsync(both.Source, "jobs", ("share.order", "key"), ("share.retry.backoff.ms", "5"));
        await KeysAsync(both.Copy, "jobs", "share.order=key", "share.retry.backoff.ms=5");

        await both.Copy.Api.AskAsync<DeadJobsResult>(
            "POST groups/jobs/dead/discard",
            new ChooseDeadJobs(Jobs: [new("jobs", 0, 0)])
        );
        await ConfigureAsync(both.Copy, "jobs", ("share.order", null));
        await ConfigureAsync(both.Source, "jobs", ("share.retry.backoff.ms", null), ("share.record.ttl.ms", "9000000"));

        await KeysAsync(both.Copy, "jobs", "share.record.ttl.ms=9000000");
        await both.UntilAsync(status =>
            status
                .Notes.Select(note => note.Reason)
                .ToHashSet()
                .IsSupersetOf(["group_changed_here", "group_key_changed_here"])
        );
        await DeadAsync(both.Copy, 1);
    }

    [Fact]
    public async Task Groups_that_have_only_keys_get_them_and_a_missing_right_is_named()
    {
        await using var both = await TwoBrokers.StartAsync();
        await both.Source.CreateAsync("jobs", 1);
        await both.Source.CreateAsync("other", 1);
        await ConfigureAsync(both.Source, "billing", ("consumer.session.timeout.ms", "50000"));
        await ConfigureAsync(both.Source, "jobs", ("share.order", "key"));
        await ConfigureAsync(both.Source, "stranger", ("consumer.session.timeout.ms", "50000"));
        await both.Source.Kafka.CommitAsync("stranger", "other", 0);

        Assert.Equal(["billing", "jobs"], (await both.MirrorAsync("jobs")).Groups);
        await KeysAsync(both.Copy, "billing", "consumer.session.timeout.ms=50000");
        await KeysAsync(both.Copy, "jobs", "share.order=key");
        await KeysAsync(both.Copy, "stranger");

        await both.Source.Api.AskAsync<ResetResult>(
            "POST groups/jobs/reset",
            new ResetOffsets("earliest", [new("jobs", [0])])
        );
        await both.Source.Api.AskAsync<AclChange>("DELETE acls?resource_type=Group&operation=DescribeConfigs");
        await both.UntilAsync(status =>
            status.Problems.Any(problem =>
                problem.Summary.Contains("DescribeConfigs on the group jobs", StringComparison.Ordinal)
            )
        );
        await KeysAsync(both.Copy, "jobs", "share.order=key");
    }

    [Fact]
    public async Task Dead_letters_go_on_with_the_rights_of_the_user_who_has_set_them_up()
    {
        await using var both = await TwoBrokers.StartAsync();
        await both.Source.CreateAsync("jobs", 1);
        await both.Source.CreateAsync("dlq.jobs", 1, ("errors.deadletterqueue.group.enable", "true"));
        (string, string?) copies = ("errors.deadletterqueue.copy.record.enable", "true");
        await ConfigureAsync(both.Source, "jobs", ("errors.deadletterqueue.topic.name", "dlq.jobs"), copies);
        await both.Source.ProduceAsync("jobs", 0, "bad");
        await both.MirrorAsync();
        await both.CopiedAsync(0, 1);
        Assert.Empty(await both.PromoteAsync(new PromoteMirror(QuietSeconds: 0)));

        await using var here = QueueAt(both.Copy);
        await (await here.TakeAsync()).RejectAsync();
        await DeadAsync(both.Copy, 0);
        Assert.Equal(["0=bad"], both.Copy.Read("dlq.jobs", 0, 1));
    }

    private static QueueScene QueueAt(Site site) => new(site.Api, site.Broker.Listeners[0].Advertised.Port, "jobs");

    private static Task<string> ConfigureAsync(Site site, string group, params (string, string?)[] keys) =>
        site.Api.ChangeAsync($"PATCH groups/{group}/configs", new ChangeConfigs(keys.ToDictionary()));

    private static async Task RejectAllAsync(TwoBrokers both, int jobs)
    {
        await both.Source.CreateAsync("jobs", 1);
        await using (var there = QueueAt(both.Source))
        {
            await there.ProduceAsync(0, Enumerable.Repeat(("bad", 0), jobs));
            for (var i = 0; i < jobs; i++)
            {
                await (await there.TakeAsync()).RejectAsync();
            }
        }

        await both.MirrorAsync();
        await DeadAsync(both.Copy, [.. Enumerable.Range(0, jobs).Select(offset => (long)offset)]);
    }

    private static async Task<List<long>> AcceptAsync(QueueScene queue, int jobs)
    {
        List<long> offsets = [];
        while (offsets.Count < jobs)
        {
            var job = await queue.TakeAsync();
            offsets.Add(job.Offset);
            await job.AcceptAsync();
        }

        return offsets;
    }

    private static async Task DeadAsync(Site site, params long[] offsets)
    {
        await Until.TrueAsync(
            async () => (await site.Api.ListAsync<GroupInfo>("groups")).Any(group => group.Id == "jobs"),
            "the group"
        );
        await Until.TrueAsync(
            async () =>
                (await site.Api.ListAsync<DeadJob>("groups/jobs/dead"))
                    .Select(job => job.Offset)
                    .Order()
                    .SequenceEqual(offsets),
            $"the dead jobs {string.Join(", ", offsets)}"
        );
    }

    private static Task KeysAsync(Site site, string group, params string[] keys) =>
        Until.TrueAsync(
            async () =>
                (await site.Api.ListAsync<ConfigInfo>($"groups/{group}/configs"))
                    .Where(key => key.IsSet)
                    .Select(key => $"{key.Name}={key.Value}")
                    .ToHashSet()
                    .SetEquals(keys),
            $"the keys {string.Join(", ", keys)} of {group}"
        );
}
