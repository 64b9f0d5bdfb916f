using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Protocol;

namespace FlyMQ.Metadata.Tests.Mirrors;

public sealed class MirrorCommandTests
{
    private static readonly Guid MirrorId = Guid.NewGuid();
    private static readonly MirrorSettings Settings = new("kafka:9092", [1, 2], ".*");

    private ClusterImage _image = ClusterImage.Empty;

    public MirrorCommandTests()
    {
        Apply(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        Apply(new CreateMirror(Guid.NewGuid(), MirrorId, "old", "source", Settings));
        Assert.Equal(ErrorCode.None, Mirror("orders"));
    }

    private TopicImage Orders => _image.Topics["orders"];

    [Fact]
    public void A_history_has_the_marks_of_its_last_runs_and_none_that_a_restore_has_lost()
    {
        _image = _image with { Features = _image.Features.SetItem(MetadataVersions.Feature, MetadataVersions.Latest) };
        var (backup, early) = (_image, Mark());
        Apply(new AlterClientQuotas(Guid.NewGuid(), [new(new("anna", null, null), [("producer_byte_rate", 5)])]));
        var lost = Mark();
        Restart();
        var ofLostRun = Mark();
        Assert.Equal([true, true, true], Verdicts());

        // The restored cluster reaches the lost version before a node registers.
        _image = backup;
        Mirror("late");
        for (var starts = 0; starts < 256; starts++)
        {
            Restart();
            Assert.Equal([true, false, false], Verdicts());
        }

        Restart();
        Assert.Equal([false, false, false], Verdicts());

        HistoryMark Mark() => _image.History.Present;

        void Restart() => Apply(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));

        List<bool> Verdicts() => [.. new[] { early, lost, ofLostRun }.Select(_image.History.Continues)];
    }

    [Fact]
    public void The_sources_epoch_never_falls_and_outlasts_a_retry_unless_it_has_proved_nothing()
    {
        Report(0, new() { SourceEpoch = 5, Stop = new(MirrorStopKind.LogCut, "cut") });
        Report(0, new() { SourceEpoch = 4 });
        Report(1, new() { SourceEpoch = 5, Warning = MirroredPartition.Unproven });

        Apply(new RetryMirroredTopics(Guid.NewGuid(), MirrorId, ["orders"]));

        Assert.Equal(
            (new MirroredPartition { SourceEpoch = 5 }, MirroredPartition.Sound),
            (Orders.Mirror![0], Orders.Mirror[1])
        );
    }

    [Fact]
    public void A_mirror_back_takes_for_copies_only_the_rules_that_its_source_has_taken_over()
    {
        var taken = new AclRule(
            AclResourceType.Topic,
            "orders",
            AclPatternType.Literal,
            "User:anna",
            "*",
            AclOperation.Read,
            AclPermission.Allow
        );
        var own = taken with { Principal = "User:ben" };
        _image = _image with { Features = _image.Features.SetItem(MetadataVersions.Feature, MetadataVersions.Latest) };
        Apply(
            new CopyMirroredAcls(Guid.NewGuid(), MirrorId, [taken], [], long.MaxValue) { Source = new(0, [taken], []) }
        );
        Apply(new CreateAcls(Guid.NewGuid(), [own], long.MaxValue));
        Apply(new PromoteMirroredTopics(Guid.NewGuid(), MirrorId, [], IsWhole: true));
        var handover = Assert.Single(_image.Handovers);

        Apply(
            new CreateMirror(Guid.NewGuid(), Guid.NewGuid(), "back", "second", Settings)
            {
                HandedOver = handover.Digests,
            }
        );

        Assert.Equal("source", handover.SourceClusterId);
        Assert.Equal([new(taken, "second")], _image.LeftAcls);
    }

    [Fact]
    public void A_topic_leaves_its_mirror_when_every_current_leader_has_reported_its_promotion()
    {
        var promoted = new MirroredPartition { IsPromoted = true };
        Report(0, promoted);
        Assert.Empty(Orders.Mirror!.Partitions);

        Apply(new PromoteMirroredTopics(Guid.NewGuid(), MirrorId, [], IsWhole: true));
        Report(0, promoted);
        Report(1, promoted, epoch: 77);
        Assert.Equal((true, false), (Orders.Mirror![0].IsPromoted, Orders.Mirror[1].IsPromoted));
        Assert.Equal(ErrorCode.PolicyViolation, Apply(new DeleteMirror(Guid.NewGuid(), MirrorId)));
        Assert.Equal(ErrorCode.PolicyViolation, Mirror("later"));

        Report(1, promoted);
        Assert.Null(Orders.Mirror);
        Assert.Equal(MirrorEnd.Promoted, _image.Mirrors["old"].Ended["orders"]);
        Assert.Equal(ErrorCode.None, Apply(new DeleteMirror(Guid.NewGuid(), MirrorId)));
        Assert.Equal(0, _image.ConfigBytes);
    }

    [Fact]
    public void A_deleted_topic_and_a_stopped_partition_stay_so_until_they_are_retried()
    {
        var stop = new MirrorStop(MirrorStopKind.LogCut, "first");
        Report(1, new() { Stop = stop });
        Report(1, new() { Stop = stop with { Text = "second" }, Warning = "late" });
        Assert.Equal(new MirroredPartition { Stop = stop, Warning = "late" }, Orders.Mirror![1]);
        Apply(new RetryMirroredTopics(Guid.NewGuid(), MirrorId, ["orders"]));
        Assert.Equal(MirroredPartition.Sound, Orders.Mirror![1]);

        Apply(new DeleteTopics(Guid.NewGuid(), [Orders.Id]));
        Assert.Equal(ErrorCode.PolicyViolation, Mirror("orders"));
        Apply(new RetryMirroredTopics(Guid.NewGuid(), MirrorId, ["orders"]));
        Assert.Equal(ErrorCode.None, Mirror("orders"));
        Assert.Equal([Orders.Id], _image.Mirrors["old"].TopicIds);
    }

    [Fact]
    public void Only_the_mirror_adds_partitions_and_only_to_its_topics()
    {
        Apply(new CreateTopics(Guid.NewGuid(), [New("own")]));
        Assert.Equal(ErrorCode.TopicAlreadyExists, Mirror("own"));
        Assert.Equal(ErrorCode.PolicyViolation, Apply(new GrowMirroredTopics(Guid.NewGuid(), [Third("own")])));
        Assert.Equal(ErrorCode.PolicyViolation, Apply(new CreatePartitions(Guid.NewGuid(), [Third("orders")])));
        Assert.Equal(ErrorCode.None, Apply(new GrowMirroredTopics(Guid.NewGuid(), [Third("orders")])));
        Assert.Equal((3, "old"), (Orders.Partitions.Length, Orders.Mirror!.Mirror));
    }

    [Fact]
    public void A_doubled_name_the_own_cluster_and_a_stale_update_are_refused()
    {
        var create = new CreateMirror(Guid.NewGuid(), Guid.NewGuid(), "old", "other", Settings);
        Assert.Equal(ErrorCode.DuplicateResource, Apply(create));
        create = create with { Id = Guid.NewGuid(), Name = "self", SourceClusterId = _image.ClusterIdText };
        Assert.Equal(ErrorCode.InvalidRequest, Apply(create));

        var paused = Settings with { IsPaused = true };
        Assert.Equal(ErrorCode.None, Apply(new UpdateMirror(Guid.NewGuid(), MirrorId, 0, paused)));
        Assert.Equal(ErrorCode.InvalidUpdateVersion, Apply(new UpdateMirror(Guid.NewGuid(), MirrorId, 0, Settings)));
        Assert.True(_image.Mirrors["old"].Settings.IsPaused);
    }

    private static NewTopic New(string name) =>
        new(
            Guid.NewGuid(),
            name,
            false,
            [
                [1],
                [1],
            ],
            Some.Configs()
        );

    private NewPartitions Third(string topic) =>
        new(
            _image.Topics[topic].Id,
            2,
            [
                [1],
            ]
        );

    private ErrorCode Mirror(string name) =>
        Apply(new CreateMirroredTopics(Guid.NewGuid(), MirrorId, 5, [new(New(name), Guid.NewGuid())]));

    private void Report(int partition, MirroredPartition news, int epoch = 0) =>
        Apply(new ReportMirroredPartitions(Guid.NewGuid(), [new(new(Orders.Id, partition), new(epoch), news)]));

    // Every command and every image goes through its bytes.
    private ErrorCode Apply(MetadataCommand command)
    {
        var (image, result) = MetadataStateMachine.Apply(_image, CommandCodec.Decode(CommandCodec.Encode(command)));
        _image = ImageCodec.Decode(ImageCodec.Encode(image).Span);
        Assert.Equal((image.ConfigBytes, image.Tiers), (_image.ConfigBytes, _image.Tiers));
        return result.OutcomeOf(0).Error;
    }
}
