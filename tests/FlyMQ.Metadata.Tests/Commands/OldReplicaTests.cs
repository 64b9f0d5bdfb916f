using FlyMQ.Metadata.Commands;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tests.Commands;

/// <summary>One partition on the brokers 1, 2 and 3, some of which come back with old copies of their folders.</summary>
public sealed class OldReplicaTests
{
    private readonly Some _some = new();
    private readonly TopicIdPartition _id;
    private ClusterImage _image;

    public OldReplicaTests()
    {
        var topic = _some.Topic("t", [1, 2, 3]);
        _id = new(topic.Topics[0].TopicId, 0);
        _image = Some.Apply(ClusterImage.Empty, _some.Broker(1), _some.Broker(2), _some.Broker(3), topic);
        Apply(new FinalizeMetadataVersion(_some.Id(), MetadataVersions.ComparedLogs));
    }

    private PartitionImage State => _image.PartitionOrNull(_id)!;

    [Fact]
    public void An_old_replica_does_not_lead_even_if_it_was_the_only_complete_one()
    {
        Fence(2, 3);

        Restart(1, isOld: true);
        Restart(2, isOld: false);
        Restart(3, isOld: false);

        Assert.False(State.HasLeader);
        Assert.Empty(State.Eligible);
        Assert.Equal<int>([1], State.Incomplete);
    }

    [Theory, InlineData(false), InlineData(true)]
    public void After_a_restore_of_all_nodes_the_longest_of_all_logs_leads(bool isThirdOld)
    {
        Fence(3);
        Restart(1, isOld: true);
        Restart(2, isOld: true);
        Report(1, end: 10);
        Report(2, end: 20);
        Assert.False(State.HasLeader);

        Restart(3, isThirdOld);
        Report(3, end: 30);

        Assert.Equal(3, State.Leader);
        Assert.Equal<int>([3], State.Isr);
        Assert.Empty(State.Eligible);
    }

    [Fact]
    public void Only_a_folder_from_before_the_last_start_is_withdrawn()
    {
        var copy = new FolderGeneration(_some.Id(), 1);
        var later = copy.Next(default);
        var start = _some.Broker(1) with
        {
            DirectoryId = copy.DirectoryId,
            IncarnationId = later.ToIncarnation(_some.Id()),
        };

        Assert.Equal(ReplicaTrouble.Old, copy.TroubleIn(Some.Apply(_image, start), 1));
        Assert.Null(later.TroubleIn(Some.Apply(_image, start), 1));
    }

    private void Apply(MetadataCommand command) => _image = Some.Apply(_image, command);

    private void Fence(params int[] brokers) =>
        Array.ForEach(brokers, id =>
            Apply(new ChangeBrokerState(_some.Id(), id, _image.Brokers[id].Epoch, true, false))
        );

    private void Restart(int broker, bool isOld)
    {
        if (isOld)
        {
            Apply(new WithdrawReplicas(_some.Id(), broker, ReplicaTrouble.Old, [_id]));
        }

        Apply(_some.Broker(broker));
    }

    private void Report(int broker, long end)
    {
        var log = new LogReport(new(0), new(end), new(end), new(0), IsOverdue: true);
        Apply(new ReportLogs(_some.Id(), broker, _image.Brokers[broker].Epoch, [new(_id, State.LeaderEpoch, log)]));
    }
}
