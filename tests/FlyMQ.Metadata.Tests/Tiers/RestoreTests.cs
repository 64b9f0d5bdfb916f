using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tests.Tiers;

public sealed class RestoreTests
{
    private const int Partitions = 6;

    private static readonly Guid TopicId = Guid.NewGuid();
    private static readonly ImmutableArray<int> Voters = [1, 2, 3];

    private ClusterImage _image = ClusterImage.Empty;

    public RestoreTests()
    {
        Apply(new InitializeCluster(Guid.NewGuid(), Guid.NewGuid(), ClusterFeatures.Levels));
        ImmutableArray<int> former = [7, 8, 9];
        foreach (var node in former)
        {
            Apply(new RegisterBroker(Guid.NewGuid(), node, Guid.NewGuid(), [], null, StartFenced: false));
        }

        Apply(new AlterConfigs(Guid.NewGuid(), [Cordons.Change(7, isCordoned: true)]));
        Apply(new CreateTopics(Guid.NewGuid(), [NewTopicOf(TopicId, "orders", former)]));
        var upload = new TierChange(new(TopicId, 0), new(0), Topic.Pointers[0].Revision, Offset.Zero)
        {
            Manifest = new(new(_image.Version, Guid.NewGuid()), 50, new(10), new(0)),
        };
        Apply(new CommitTier(Guid.NewGuid(), [upload]));
    }

    private TopicImage Topic => _image.Topics["orders"];

    [Fact]
    public void Every_restored_partition_gets_a_leader_however_its_empty_nodes_start_and_crash()
    {
        var restored = new RestoredImage(Guid.NewGuid(), [1], Voters, Seed: 2).From(_image, "old/", []);
        Assert.False(Cordons.Has(restored, 7));
        for (var seed = 0; seed < 200; seed++)
        {
            _image = ImageCodec.Decode(ImageCodec.Encode(restored).Span);
            var random = new Random(seed);
            var starts = Voters.Select(node => new Queue<Action>(StepsOf(node, crashes: random.Next(3)))).ToList();
            while (starts.FindAll(steps => steps.Count > 0) is [_, ..] left)
            {
                left[random.Next(left.Count)].Dequeue()();
            }

            Assert.Equal([1, 2, 3, 1, 2, 3], Topic.Partitions.Select(partition => partition.Leader));
        }

        Assert.Equal([new TierSource("old/", TopicId)], Topic.Pointers[0].Sources.AsEnumerable());

        // Once a partition has had a leader, a new folder has lost its records.
        Apply(new WithdrawReplicas(Guid.NewGuid(), 1, ReplicaTrouble.Lost, [new(TopicId, 0)]));
        Assert.Empty(Topic.Partitions[0].Isr);
    }

    [Fact]
    public void A_topic_of_this_cluster_is_restored_only_while_the_image_keeps_its_objects()
    {
        Apply(new DeleteTopics(Guid.NewGuid(), [TopicId]) { TrashAtMs = 1 });
        Assert.Equal(ErrorCode.None, Restore(TopicId, "orders"));
        var first = Topic.Id;
        Assert.Equal(_image.Version, RestoredTopicIds.VersionOf(first));
        Assert.Equal(ErrorCode.TopicAlreadyExists, Restore(TopicId, "orders"));

        Apply(new EmptyTrash(Guid.NewGuid(), [TopicId]));

        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Restore(TopicId, "late"));
        Assert.Equal(ErrorCode.None, Restore(first, "copy"));
        var pointer = _image.Topics["copy"].Pointers[0];
        Assert.Equal([first, TopicId], pointer.Sources.Select(source => source.TopicId));
        Assert.Equal(10, pointer.End.Value);
        var elsewhere = pointer.RestoredFrom(new("old/", Guid.NewGuid()), _image.Version + 1);
        Assert.Equal(["old/", "old/", "old/"], elsewhere.Sources.Select(source => source.Root));

        ErrorCode Restore(Guid source, string name) =>
            Apply(
                new RestoreTopic(Guid.NewGuid(), NewTopicOf(Guid.NewGuid(), name, [8]), new(TierSource.Here, source))
            );
    }

    [Fact]
    public void A_restore_from_an_earlier_catalog_is_refused_once_a_sweep_may_have_taken_its_objects()
    {
        var (earlier, version) = (Topic, _image.Version);
        Apply(new ExpireCatalogs(Guid.NewGuid(), KeptFrom: version, Fence: 0));

        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Restore("expired", TierSource.Here, version - 1));
        Assert.Equal(ErrorCode.None, Restore("kept", TierSource.Here, version));
        Assert.Equal(ErrorCode.None, Restore("cut", "other/", version));
        Assert.Equal(
            [TierSource.Here, "other/"],
            _image.Topics["cut"].Pointers[0].Sources.Select(source => source.Root)
        );

        Apply(new DeleteTopics(Guid.NewGuid(), [TopicId]) { TrashAtMs = 1 });
        Apply(new EmptyTrash(Guid.NewGuid(), [TopicId]));
        var givenUpAt = _image.Version;
        _image = ImageCodec.Decode(ImageCodec.Encode(_image).Span);
        Assert.Equal(ErrorCode.UnknownTopicOrPartition, Restore("given-up", TierSource.Here, version));

        Apply(new ExpireCatalogs(Guid.NewGuid(), KeptFrom: _image.Version, Fence: givenUpAt));
        Assert.Equal(TopicId, Assert.Single(_image.Tiers!.GivenUp).Id);
        Apply(new ExpireCatalogs(Guid.NewGuid(), KeptFrom: _image.Version, Fence: _image.Version));
        Assert.Empty(_image.Tiers!.GivenUp);

        ErrorCode Restore(string name, string root, long reliesOn) =>
            Apply(
                new RestoreTopic(Guid.NewGuid(), NewTopicOf(Guid.NewGuid(), name, [8]), new(root, TopicId))
                {
                    Foreign = earlier,
                    ReliesOn = reliesOn,
                }
            );
    }

    private static NewTopic NewTopicOf(Guid id, string name, ImmutableArray<int> replicas) =>
        new(
            id,
            name,
            false,
            [.. Enumerable.Repeat(replicas, Partitions)],
            Some.Configs(("remote.storage.enable", "true"))
        );

    private IEnumerable<Action> StepsOf(int node, int crashes)
    {
        var folder = Guid.NewGuid();
        ImmutableArray<TopicIdPartition> own =
        [
            .. Enumerable.Range(0, Partitions).Select(i => new TopicIdPartition(TopicId, i)),
        ];
        yield return () => Apply(new WithdrawReplicas(Guid.NewGuid(), node, ReplicaTrouble.Lost, own));
        foreach (var life in Enumerable.Range(0, crashes + 1))
        {
            yield return () =>
                Apply(
                    new RegisterBroker(Guid.NewGuid(), node, Guid.NewGuid(), [], null, StartFenced: true)
                    {
                        DirectoryId = folder,
                        MinInSyncReplicas = 2,
                        MayHaveLostRecords = life > 0,
                    }
                );
        }

        yield return () => Apply(new ChangeBrokerState(Guid.NewGuid(), node, _image.Brokers[node].Epoch, false, false));
    }

    private ErrorCode Apply(MetadataCommand command)
    {
        (_image, var result) = MetadataStateMachine.Apply(_image, CommandCodec.Decode(CommandCodec.Encode(command)));
        return result.OutcomeOf(0).Error;
    }
}
