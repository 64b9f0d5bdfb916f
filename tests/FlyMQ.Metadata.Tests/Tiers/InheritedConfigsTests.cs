using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tests.Tiers;

public sealed class InheritedConfigsTests
{
    private static readonly Guid TopicId = Guid.NewGuid();

    private ClusterImage _image = ClusterImage.Empty;

    public InheritedConfigsTests()
    {
        Apply(new FinalizeMetadataVersion(Guid.NewGuid(), MetadataVersions.ComparedLogs));
        Apply(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        Apply(new CreateTopics(Guid.NewGuid(), [Tiered(TopicId, "orders")]));
        var upload = new TierChange(new(TopicId, 0), new(0), Topic.Pointers[0].Revision, Offset.Zero)
        {
            Manifest = new(new(_image.Version, Guid.NewGuid()), 50, new(10), new(0)),
        };
        Apply(new CommitTier(Guid.NewGuid(), [upload]));
    }

    private TopicImage Topic => _image.Topics["orders"];

    [Theory]
    [InlineData("log.retention.hours=1", "", "retention.ms=3600000")]
    [InlineData("", "log.retention.ms=5", "retention.ms=604800000")]
    [InlineData("", "compression.type=lz4", "compression.type=producer")]
    [InlineData("log.retention.ms=5", "log.retention.ms=5", "")]
    [InlineData("log.cleanup.policy=compact", "log.cleanup.policy=compact", "cleanup.policy=compact")]
    [InlineData("min.insync.replicas=2", "", "min.insync.replicas=2")]
    [InlineData("", "min.insync.replicas=2", "")]
    public void A_restored_topic_sets_what_it_would_inherit_differently(string lostFile, string newFile, string gained)
    {
        Apply(new NoteInheritedConfigs(Guid.NewGuid(), InheritedConfigs.Of(NodeWith(lostFile), _image)));
        var live = Gained(NodeWith(newFile));
        var deleted = Topic;
        Apply(new DeleteTopics(Guid.NewGuid(), [TopicId]) { TrashAtMs = 1 });
        Apply(new NoteInheritedConfigs(Guid.NewGuid(), InheritedConfigs.Of(NodeWith("log.retention.ms=7"), _image)));

        Assert.Equal((gained, gained), (live, Gained(NodeWith(newFile), deleted)));
    }

    [Fact]
    public void Without_kept_values_only_the_keys_of_the_cluster_are_known()
    {
        var entry = new ConfigEntryChange("log.retention.ms", ConfigOperation.Set, "-1");
        Apply(new AlterConfigs(Guid.NewGuid(), [new(ConfigResource.AllBrokers, ReplaceAll: false, [entry])]));

        Assert.Equal("retention.ms=-1", Gained(NodeWith("log.cleanup.policy=compact")));
    }

    [Fact]
    public void A_hold_begins_only_in_a_cluster_whose_nodes_all_know_it()
    {
        Apply(new RestoreTopic(Guid.NewGuid(), Tiered(Guid.NewGuid(), "early"), new(TierSource.Here, TopicId)));
        var restored = new RestoredImage(Guid.NewGuid(), [1], [1], Seed: 1).From(_image, "old/", []);
        Apply(new FinalizeMetadataVersion(Guid.NewGuid(), MetadataVersions.Backups));
        Apply(new RestoreTopic(Guid.NewGuid(), Tiered(Guid.NewGuid(), "late"), new(TierSource.Here, TopicId)));

        Assert.Null(_image.Topics["early"].Pointers[0].Hold);
        Assert.Equal(new RetentionHold(new(10)), _image.Topics["late"].Pointers[0].Hold);
        Assert.Equal(new RetentionHold(new(10)), restored.Topics["orders"].Pointers[0].Hold);
    }

    private static NewTopic Tiered(Guid id, string name) =>
        new(
            id,
            name,
            IsInternal: false,
            [
                [1],
            ],
            Some.Configs(("remote.storage.enable", "true"))
        );

    private static ConfigResolver NodeWith(string file) =>
        new(1, file.Split('=') is [var key, var value] ? Some.Configs((key, value)) : ClusterImage.NoConfigs);

    private string Gained(ConfigResolver node, TopicImage? topic = null)
    {
        topic ??= Topic;
        var configs = InheritedConfigs.ForRestore(_image, topic, node, ClusterImage.Empty);
        return string.Join(' ', configs.Except(topic.Configs).Select(config => $"{config.Key}={config.Value}"));
    }

    // Every step goes through both encodings.
    private void Apply(MetadataCommand command)
    {
        var (image, result) = MetadataStateMachine.Apply(_image, CommandCodec.Decode(CommandCodec.Encode(command)));
        Assert.True(result.IsOk, result.Message);
        _image = ImageCodec.Decode(ImageCodec.Encode(image).Span);
    }
}
