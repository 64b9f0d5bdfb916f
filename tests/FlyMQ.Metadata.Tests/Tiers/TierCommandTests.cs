using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tests.Tiers;

public sealed class TierCommandTests
{
    private static readonly Guid TopicId = Guid.NewGuid();

    private ClusterImage _image = ClusterImage.Empty;

    public TierCommandTests()
    {
        Apply(new RegisterBroker(Guid.NewGuid(), 1, Guid.NewGuid(), [], null, StartFenced: false));
        var topic = new NewTopic(
            TopicId,
            "orders",
            false,
            [
                [1],
            ],
            Some.Configs(("remote.storage.enable", "true"))
        );
        Apply(new CreateTopics(Guid.NewGuid(), [topic]));
    }

    private TopicImage Topic => _image.TopicsById[TopicId];

    private TierPointer Pointer => Topic.Pointers[0];

    [Fact]
    public void An_upload_counts_once_and_only_in_its_leader_epoch_and_after_the_fence()
    {
        var (first, beforeFence) = (UploadTo(10), _image.Version);
        Assert.Equal(ErrorCode.FencedLeaderEpoch, Commit(first with { LeaderEpoch = new(77) }));
        Assert.Equal(ErrorCode.None, Commit(first));
        Assert.Equal(ErrorCode.InvalidUpdateVersion, Commit(first));
        Assert.Equal(ErrorCode.InvalidRequest, Commit(UploadTo(10)));

        Apply(new FenceUploads(Guid.NewGuid()));

        Assert.Equal(ErrorCode.InvalidUpdateVersion, Commit(UploadTo(20, beforeFence)));
        Assert.Equal(ErrorCode.None, Commit(UploadTo(20)));
        Assert.Equal((20, 200), (Pointer.End.Value, Pointer.Bytes));
    }

    [Fact]
    public void The_cleaner_keeps_the_end_and_the_cleaned_offset_never_falls()
    {
        Commit(UploadTo(10));

        Assert.Equal(ErrorCode.InvalidRequest, Commit(Cleaned(end: 10, below: 11, rewrites: 1)));
        Assert.Equal(ErrorCode.InvalidRequest, Commit(Cleaned(end: 9, below: 6, rewrites: 1)));
        Assert.Equal(ErrorCode.None, Commit(Cleaned(end: 10, below: 6, rewrites: 1) with { Bytes = -30 }));
        Assert.Equal(ErrorCode.InvalidRequest, Commit(Cleaned(end: 10, below: 5, rewrites: 2)));
        Assert.Equal(ErrorCode.InvalidRequest, Commit(UploadTo(20)));

        _image = ImageCodec.Decode(ImageCodec.Encode(_image).Span);
        Assert.Equal((10, 6, 1), (Pointer.End.Value, Pointer.CleanedBelow.Value, Pointer.Rewrites));
        Assert.Equal(70, Pointer.Bytes);

        TierChange Cleaned(int end, int below, int rewrites) =>
            UploadTo(end) with
            {
                Manifest = UploadTo(end).Manifest! with { CleanedBelow = new(below), Rewrites = rewrites },
            };
    }

    [Fact]
    public void The_start_never_falls_and_ends_no_upload()
    {
        var upload = UploadTo(10);

        Assert.Equal(ErrorCode.None, Commit(upload with { Manifest = null, Start = new(4), Bytes = -1 }));

        Assert.Equal(ErrorCode.None, Commit(upload));
        Assert.Equal((4, 10), (Pointer.Start.Value, Pointer.End.Value));
        Commit(UploadTo(20) with { Start = new(30) });
        Assert.Equal((30, 20, 0), (Pointer.Start.Value, Pointer.End.Value, Pointer.Bytes));
    }

    [Fact]
    public void Switching_off_needs_consent_and_an_upload_from_before_does_not_count_afterwards()
    {
        var upload = UploadTo(10);
        Assert.Equal(ErrorCode.InvalidConfig, Set("remote.storage.enable", "false"));
        Set("remote.log.delete.on.disable", "true");

        Assert.Equal(ErrorCode.None, Set("remote.storage.enable", "false"));

        Assert.Empty(Topic.Pointers);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Commit(upload));
        Set("remote.storage.enable", "true");
        Assert.Equal(ErrorCode.InvalidUpdateVersion, Commit(upload));
    }

    [Fact]
    public void Only_a_catalog_that_was_never_reserved_and_is_not_older_than_the_announced_one_is_a_strangers()
    {
        var (older, announced, unannounced, foreign, next) = (IdAt(4), IdAt(5), IdAt(6), IdAt(5), IdAt(9));
        Apply(new ReserveCatalog(Guid.NewGuid(), unannounced, []));
        Apply(new ReserveCatalog(Guid.NewGuid(), announced, []));
        Apply(new AnnounceCatalog(Guid.NewGuid(), announced, [unannounced]));
        Apply(new ReserveCatalog(Guid.NewGuid(), next, [older, announced, unannounced]));
        Assert.Equal((announced, null), (_image.Tiers!.Catalog, _image.Tiers.Stranger));

        Apply(new AnnounceCatalog(Guid.NewGuid(), next, [foreign]));

        Assert.Equal((announced, foreign), (_image.Tiers.Catalog, _image.Tiers.Stranger));
        Assert.Equal(ErrorCode.InconsistentClusterId, Commit(UploadTo(10)));
    }

    [Fact]
    public void Pointers_and_catalogs_are_in_snapshots_and_new_partitions_get_a_pointer()
    {
        Commit(UploadTo(10) with { Start = new(3) });
        Apply(new FenceUploads(Guid.NewGuid()));
        Apply(new AnnounceCatalog(Guid.NewGuid(), IdAt(5), []));
        Apply(new ReserveCatalog(Guid.NewGuid(), IdAt(6), []));
        Apply(new ReserveCatalog(Guid.NewGuid(), IdAt(7), [IdAt(8)]));
        Apply(
            new CreatePartitions(
                Guid.NewGuid(),
                [
                    new NewPartitions(
                        TopicId,
                        1,
                        [
                            [1],
                        ]
                    ),
                ]
            )
        );

        var read = ImageCodec.Decode(ImageCodec.Encode(_image).Span);

        Assert.Equal(
            [Pointer, new TierPointer(_image.Version, _image.Version)],
            read.TopicsById[TopicId].Pointers.ToArray()
        );
        Assert.Equal(_image.Tiers!.Reserved.ToArray(), read.Tiers!.Reserved.ToArray());
        Assert.Equal(_image.Tiers, read.Tiers with { Reserved = _image.Tiers.Reserved, GivenUp = [] });
        Assert.Same(_image.Schemas, read.Schemas);
    }

    [Fact]
    public void A_deleted_topic_stays_in_the_trash_and_in_snapshots_until_it_is_given_up()
    {
        Commit(UploadTo(10));
        var (pointer, late) = (Pointer, UploadTo(20));

        Apply(CommandCodec.Decode(CommandCodec.Encode(new DeleteTopics(Guid.NewGuid(), [TopicId]) { TrashAtMs = 77 })));

        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Commit(late));
        _image = ImageCodec.Decode(ImageCodec.Encode(_image).Span);
        var entry = Assert.Single(_image.Tiers!.Trash.Topics);
        Assert.Equal(("orders", 77), (entry.Topic.Name, entry.DeletedAtMs));
        Assert.Equal("true", entry.Topic.Configs["remote.storage.enable"]);
        Assert.Equal(pointer, _image.PointerOrNull(new(TopicId, 0)));
        Assert.Empty(_image.Topics);

        Apply(new EmptyTrash(Guid.NewGuid(), [Guid.NewGuid(), TopicId]));

        Assert.Null(_image.PointerOrNull(new(TopicId, 0)));
    }

    [Fact]
    public void A_full_trash_refuses_a_deletion_and_drops_nothing()
    {
        var (second, plain) = (Create("second", isTiered: true), Create("plain", isTiered: false));
        Assert.Equal(ErrorCode.None, Delete(TopicId));

        Assert.Equal(ErrorCode.PolicyViolation, Delete(second));

        Assert.Equal(ErrorCode.None, Delete(plain));
        Assert.Equal(["second"], _image.Topics.Keys);
        Assert.Equal([TopicId], _image.Tiers!.Trash.Topics.Select(entry => entry.Topic.Id));
        Apply(new EmptyTrash(Guid.NewGuid(), [TopicId]));
        Assert.Equal(ErrorCode.None, Delete(second));

        ErrorCode Delete(Guid id) =>
            Apply(
                new DeleteTopics(Guid.NewGuid(), [id])
                {
                    TrashAtMs = 1,
                    Limits = ImageLimits.Plenty with { ConfigBytes = 1000 },
                }
            );

        Guid Create(string name, bool isTiered)
        {
            var configs = Some.Configs(("remote.storage.enable", $"{isTiered}"));
            Apply(
                new CreateTopics(
                    Guid.NewGuid(),
                    [new(Guid.NewGuid(), name, false, [Topic.Partitions[0].Replicas], configs)]
                )
            );
            return _image.Topics[name].Id;
        }
    }

    private static ObjectId IdAt(long version) => new(version, Guid.NewGuid());

    private TierChange UploadTo(long end, long? version = null) =>
        new(new(TopicId, 0), Topic.Partitions[0].LeaderEpoch, Pointer.Revision, Offset.Zero)
        {
            Manifest = new(IdAt(version ?? _image.Version), 50, new(end), new(0)),
            Bytes = 100,
        };

    private ErrorCode Commit(TierChange change) => Apply(new CommitTier(Guid.NewGuid(), [change]));

    private ErrorCode Set(string key, string value) =>
        Apply(
            new AlterConfigs(
                Guid.NewGuid(),
                [new(ConfigResource.Topic("orders"), false, [new(key, ConfigOperation.Set, value)])]
            )
        );

    private ErrorCode Apply(MetadataCommand command)
    {
        (_image, var result) = MetadataStateMachine.Apply(_image, command);
        return result.OutcomeOf(0).Error;
    }
}
