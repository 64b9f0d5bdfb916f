using System.Collections.Immutable;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.ShareGroups;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.TestKit.Wire;
using static FlyMQ.ShareGroups.Windows.AcknowledgeType;

namespace FlyMQ.Broker.Tests.Sharing;

/// <summary>The members and positions of share groups, and their administration.</summary>
public sealed class ShareGroupTests(ShareBroker broker) : IClassFixture<ShareBroker>
{
    [Fact]
    public async Task A_group_that_begins_at_the_end_reads_an_added_partition_from_its_start()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.auto.offset.reset=latest");
        await scene.ProduceAsync("old");
        var worker = await scene.JoinAsync();
        var waiting = worker.FetchAsync();
        await scene.UntilProgressAsync(1, 0);
        await scene.ProduceAsync("new");
        Assert.Equal("new", await waiting);

        await scene.Admin.AskAsync(
            new CreatePartitionsRequest
            {
                TimeoutMs = 10_000,
                Topics =
                [
                    new()
                    {
                        Name = scene.Topic,
                        Count = 2,
                        Assignments = null,
                    },
                ],
            }
        );
        await scene.Admin.AppendAsync(scene.Topic, ShareScene.BatchOf(["added"]), partition: 1);

        var beat = await worker.BeatAsync(epoch: 1);
        Assert.Equal([0, 1], beat.Assignment!.TopicPartitions.Single().Partitions);
        Assert.Null((await worker.BeatAsync(beat.MemberEpoch)).Assignment);
        Assert.Equal(ErrorCode.FencedMemberEpoch, (await worker.BeatAsync(beat.MemberEpoch + 1)).ErrorCode);
        worker.Partition = 1;
        Assert.Equal("added", await worker.FetchAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_topic_that_is_created_again_is_read_from_its_start_before_any_heartbeat(bool isReplaced)
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.auto.offset.reset=latest");
        var first = await scene.JoinAsync();
        await first.GetsNothingAsync();
        await scene.UntilProgressAsync(0, 0);

        await scene.Admin.DeleteAsync(scene.Topic);
        await using var again = new ShareScene(
            broker,
            await broker.ConnectAsync(),
            scene.Topic,
            await scene.Admin.CreateAsync(scene.Topic)
        );
        await again.ProduceAsync("a", "b");
        if (isReplaced)
        {
            Assert.Equal(ErrorCode.None, (await first.BeatAsync(epoch: -1)).ErrorCode);
        }

        Assert.Equal("a b", await (await again.JoinAsync(beats: isReplaced)).FetchAsync());
    }

    [Fact]
    public async Task A_group_can_begin_at_an_age()
    {
        await using var scene = await ShareScene.OpenAsync(broker, "share.auto.offset.reset=by_duration:PT1H");
        await scene.Admin.AppendAsync(scene.Topic, ShareScene.BatchOf(["old"], Batches.NowMs() - 7_200_000));
        await scene.ProduceAsync("recent");

        Assert.Equal("recent", await (await scene.JoinAsync()).FetchAsync());
    }

    [Fact]
    public async Task A_group_without_members_is_reset_and_deleted_while_its_leader_remembers_it()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        var alter = new AlterShareGroupOffsetsRequest
        {
            GroupId = scene.Group,
            Topics = [new() { TopicName = scene.Topic, Partitions = [new() { StartOffset = 1 }] }],
        };
        var forget = new DeleteShareGroupOffsetsRequest
        {
            GroupId = scene.Group,
            Topics = [new() { TopicName = scene.Topic }],
        };
        var delete = new DeleteGroupsRequest { GroupsNames = [scene.Group] };
        async Task ReadAsync(string expected)
        {
            var worker = await scene.JoinAsync();
            Assert.Equal(expected, await worker.FetchAsync());
            await worker.AcknowledgeAsync(Accept, 1);
            await worker.AcknowledgeAsync(Release, 2);
            Assert.Equal(ErrorCode.NonEmptyGroup, (await scene.Admin.AskAsync(alter)).ErrorCode);
            Assert.Equal(ErrorCode.NonEmptyGroup, (await scene.Admin.AskAsync(forget)).ErrorCode);
            Assert.Equal(ErrorCode.NonEmptyGroup, (await scene.Admin.AskAsync(delete)).Results[0].ErrorCode);
            await worker.CloseAsync();
        }

        await scene.ProduceAsync("a", "b", "c");
        await ReadAsync("a b c");

        Assert.Equal(ErrorCode.None, (await scene.Admin.AskAsync(alter)).Responses[0].Partitions[0].ErrorCode);
        Assert.Equal((1, 2), await scene.ProgressAsync());
        await ReadAsync("b c");

        Assert.Equal(ErrorCode.None, (await scene.Admin.AskAsync(forget)).Responses[0].ErrorCode);
        Assert.Equal((-1, -1), await scene.ProgressAsync());
        await ReadAsync("a b c");

        Assert.Equal(ErrorCode.None, (await scene.Admin.AskAsync(delete)).Results[0].ErrorCode);
        Assert.Null(await ListedAsync(scene));
        await ReadAsync("a b c");
    }

    [Fact]
    public async Task A_member_that_never_returns_to_a_new_coordinator_expires()
    {
        await using var own = new ShareBroker();
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        await scene.ProduceAsync("a");
        await (await scene.JoinAsync()).FetchAsync();
        Assert.Equal("share share Stable", await ListedAsync(scene));

        await scene.SetAsync("share.heartbeat.interval.ms=1");
        await scene.SetAsync("share.session.timeout.ms=50");
        await own.BeginNewLifeAsync();

        await Until.TrueAsync(async () => await ListedAsync(scene) == "share share Empty", "the member expires");
        await scene.UntilProgressAsync(0, 1);
    }

    [Fact]
    public async Task Positions_and_windows_go_with_their_topic()
    {
        await using var own = new ShareBroker();
        await own.InitializeAsync();
        await using var scene = await ShareScene.OpenAsync(own);
        await scene.ProduceAsync("a");
        await (await scene.JoinAsync()).FetchAsync();
        var all = new DescribeShareGroupOffsetsRequest { Groups = [new() { GroupId = scene.Group }] };
        Assert.Equal(scene.Topic, (await scene.Admin.AskAsync(all)).Groups[0].Topics.Single().TopicName);

        await scene.Admin.DeleteAsync(scene.Topic);
        await scene.Admin.AskAsync(
            new ShareGroupHeartbeatRequest
            {
                GroupId = scene.Group,
                MemberId = "member-0",
                MemberEpoch = -1,
            }
        );

        await Until.TrueAsync(() => Task.FromResult(own.Sharing.Parts.Memory.Used == 0), "the window is gone");
        Assert.Empty((await scene.Admin.AskAsync(all)).Groups[0].Topics);
    }

    [Fact]
    public async Task An_id_belongs_to_one_kind_of_group()
    {
        await using var scene = await ShareScene.OpenAsync(broker);
        await scene.JoinAsync();
        await scene.Admin.CommitAsync($"other-{scene.Topic}", scene.Topic, 0);
        var commit = new OffsetCommitRequest
        {
            GroupId = scene.Group,
            Topics = [new() { Name = scene.Topic, Partitions = [new()] }],
        };
        var join = new JoinGroupRequest
        {
            GroupId = scene.Group,
            SessionTimeoutMs = 10_000,
            ProtocolType = "consumer",
            Protocols = [new() { Name = "range" }],
        };
        var beat = new ConsumerGroupHeartbeatRequest
        {
            GroupId = scene.Group,
            MemberId = "m",
            RebalanceTimeoutMs = 1,
            SubscribedTopicNames = [],
            TopicPartitions = [],
        };
        var share = new ShareGroupHeartbeatRequest
        {
            GroupId = $"other-{scene.Topic}",
            MemberId = "m",
            SubscribedTopicNames = [scene.Topic],
        };

        Assert.Equal(
            ErrorCode.GroupIdNotFound,
            (await scene.Admin.AskAsync(commit, 9)).Topics[0].Partitions[0].ErrorCode
        );
        Assert.Equal(ErrorCode.InconsistentGroupProtocol, (await scene.Admin.AskAsync(join)).ErrorCode);
        Assert.Equal(
            ErrorCode.UnknownMemberId,
            (
                await scene.Admin.AskAsync(new SyncGroupRequest { GroupId = scene.Group, MemberId = "member-0" }, 3)
            ).ErrorCode
        );
        Assert.Equal(
            ErrorCode.UnknownMemberId,
            (
                await scene.Admin.AskAsync(new LeaveGroupRequest { GroupId = scene.Group, MemberId = "member-0" }, 2)
            ).ErrorCode
        );
        Assert.Equal(ErrorCode.GroupIdNotFound, (await scene.Admin.AskAsync(beat)).ErrorCode);
        Assert.Equal(ErrorCode.GroupIdNotFound, (await scene.Admin.AskAsync(share)).ErrorCode);
        Assert.Equal("share share Stable", await ListedAsync(scene));
    }

    [Theory]
    [InlineData("share.delivery.count.limit=11")]
    [InlineData("share.partition.max.record.locks=99")]
    [InlineData("share.session.timeout.ms=4000")]
    [InlineData("share.order=value")]
    [InlineData("share.retry.backoff.ms=-1")]
    [InlineData("share.record.ttl.ms=9223372036854775807")]
    [InlineData("errors.deadletterqueue.topic.name=__consumer_offsets")]
    public async Task A_wrong_setting_is_refused(string setting)
    {
        await using var scene = await ShareScene.OpenAsync(broker);

        Assert.Equal(ErrorCode.InvalidConfig, await scene.SetAsync(setting));
    }

    private static async Task<string?> ListedAsync(ShareScene scene) =>
        (await scene.Admin.AskAsync(new ListGroupsRequest())).Groups.Find(group => group.GroupId == scene.Group)
            is { } listed
            ? $"{listed.GroupType} {listed.ProtocolType} {listed.GroupState}"
            : null;
}
