using System.Collections.Immutable;
using FlyMQ.Cluster.Tests.Model;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Cluster.Tests.Controlling;

/// <summary>
/// The state machine with brokers 1, 2 and 3 and one partition. Each step returns the partition's roles.
/// </summary>
internal sealed class MetadataScene
{
    public static readonly TopicIdPartition Id = SimulatedCluster.IdOf(0);

    /// <param name="minInSync">Of the brokers' own configuration.</param>
    public MetadataScene(int minInSync = 2, params ImmutableArray<int> replicas)
    {
        MinInSync = minInSync;
        foreach (var broker in (int[])[1, 2, 3])
        {
            Apply(Registration(broker) with { StartFenced = false });
        }

        var configs = ImmutableSortedDictionary<string, string>.Empty;
        var topic = new NewTopic(Id.TopicId, "orders", false, [replicas.IsEmpty ? [1, 2, 3] : replicas], configs);
        Apply(new CreateTopics(Guid.NewGuid(), [topic]));
    }

    public ClusterImage Image { get; private set; } = ClusterImage.Empty;

    public PartitionImage State => Image.PartitionOrNull(Id)!;

    private int MinInSync { get; }

    /// <returns>The roles, after the error if there is one.</returns>
    public string Apply(MetadataCommand command)
    {
        (Image, var result) = MetadataStateMachine.Apply(Image, CommandCodec.Decode(CommandCodec.Encode(command)));
        // All that a decision needs must be in a snapshot too.
        Image = ImageCodec.Decode(ImageCodec.Encode(Image).Span);
        var roles = Image.PartitionOrNull(Id) is { } state ? Describe.Partition(state) : "";
        return result.OutcomeOf(0).Error is var error and not ErrorCode.None ? $"{error}: {roles}" : roles;
    }

    /// <summary>That of a new process with the broker's usual folder.</summary>
    public RegisterBroker Registration(int broker) =>
        new(Guid.NewGuid(), broker, Guid.NewGuid(), [], Rack: null, StartFenced: true)
        {
            DirectoryId = new Guid(broker, 0, 0, new byte[8]),
            MinInSyncReplicas = MinInSync,
        };

    public string Finalize(short level = MetadataVersions.Latest) =>
        Apply(new FinalizeMetadataVersion(Guid.NewGuid(), level));

    /// <summary>A process that follows an unclean stop registers, and is unfenced.</summary>
    public string ComeBackAfterCrash(int broker)
    {
        Apply(Registration(broker) with { MayHaveLostRecords = true });
        return Unfence(broker);
    }

    public string Report(int broker, long end, int epoch = 0, long committed = 0, bool isOverdue = false)
    {
        var log = new LogReport(Offset.Zero, new(committed), new(end), new(epoch), isOverdue);
        return Apply(new ReportLogs(Guid.NewGuid(), broker, EpochOf(broker), [new(Id, State.LeaderEpoch, log)]));
    }

    public string Demote(int broker, bool isDemoted = true) =>
        Apply(new DemoteBroker(Guid.NewGuid(), broker, EpochOf(broker), isDemoted));

    public string Fence(int broker) =>
        Apply(new ChangeBrokerState(Guid.NewGuid(), broker, EpochOf(broker), true, false));

    public string Unfence(int broker) =>
        Apply(new ChangeBrokerState(Guid.NewGuid(), broker, EpochOf(broker), false, false));

    public string Withdraw(int broker, ReplicaTrouble trouble) =>
        Apply(new WithdrawReplicas(Guid.NewGuid(), broker, trouble, [Id]));

    /// <param name="target">Empty to cancel.</param>
    public string Move(params ImmutableArray<int> target) =>
        Apply(new ReassignPartitions(Guid.NewGuid(), true, [new(Id, target.IsEmpty ? null : target)]));

    public string Elect(bool unclean) => Apply(new ElectLeaders(Guid.NewGuid(), unclean, [Id]));

    /// <summary>The leader's request for an ISR, with the epochs of this moment.</summary>
    public AlterPartition Asking(params ImmutableArray<int> isr) =>
        new(
            Guid.NewGuid(),
            State.Leader,
            EpochOf(State.Leader),
            [
                new(Id.TopicId, 0, State.LeaderEpoch, State.PartitionEpoch, isr)
                {
                    BrokerEpochs = [.. isr.Select(EpochOf)],
                },
            ]
        );

    public string Set(ConfigResource resource, string key, string value) =>
        Apply(new AlterConfigs(Guid.NewGuid(), [new(resource, false, [new(key, ConfigOperation.Set, value)])]));

    public long EpochOf(int broker) => Image.Brokers[broker].Epoch;
}
