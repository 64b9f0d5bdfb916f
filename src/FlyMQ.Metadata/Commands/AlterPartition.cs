using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Commands;

/// <summary>The leader of partitions changes their in-sync sets (KIP-497). The state machine judges by the epochs; it alone raises them.</summary>
public sealed record AlterPartition(Guid Id, int BrokerId, long BrokerEpoch, ImmutableArray<PartitionChange> Changes) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.AlterPartition;

    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer)
    {
        writer.Int(BrokerId);
        writer.Int(BrokerEpoch);
        writer.List(Changes, static (w, c) =>
        {
            w.Uuid(c.TopicId);
            w.Int(c.Partition);
            w.Int(c.LeaderEpoch.Value);
            w.Int(c.PartitionEpoch);
            w.Ints(c.NewIsr.AsSpan());
            if (!c.BrokerEpochs.IsEmpty || !c.Disqualified.IsEmpty)
            {
                w.List(c.BrokerEpochs, static (w, epoch) => w.Int(epoch));
            }

            if (!c.Disqualified.IsEmpty)
            {
                w.Ints(c.Disqualified.AsSpan());
            }
        });
    }

    internal static AlterPartition Read(Guid id, ref MetadataReader reader) => new(id, reader.Int32(), reader.Int(),
        reader.List(static (ref MetadataReader r) => new PartitionChange(r.Uuid(), r.Int32(), new LeaderEpoch(r.Int32()), r.Int32(), r.Ints())
        {
            BrokerEpochs = r.List(static (ref MetadataReader r) => r.Int()),
            Disqualified = r.Ints(),
        }));

    internal override CommandResult Apply(ImageEdit edit) =>
        Registrations.Check(edit.Image, BrokerId, BrokerEpoch)
        ?? PartitionEdits.Apply(edit, Changes, static c => new TopicIdPartition(c.TopicId, c.Partition), ErrorCode.UnknownTopicId, Change);

    private (ErrorCode, PartitionImage) Change(Leaderships leaderships, PartitionImage partition, PartitionChange change) => Judge(leaderships.Image, partition, change) switch
    {
        ErrorCode.None => (ErrorCode.None, leaderships.WithIsr(Without(partition, change.Disqualified), change.NewIsr, isLeadersWish: true)),
        // An earlier copy of the request may still be on its way. The new epoch tells the leader that none can take effect any more.
        ErrorCode.IneligibleReplica when !change.BrokerEpochs.IsEmpty => (ErrorCode.IneligibleReplica, partition with { PartitionEpoch = partition.PartitionEpoch + 1 }),
        var error => (error, partition),
    };

    private static PartitionImage Without(PartitionImage partition, ImmutableArray<int> disqualified) => disqualified.IsEmpty
        ? partition
        : partition with { Eligible = partition.Eligible.RemoveRange(disqualified), Incomplete = [.. partition.Incomplete.Union(partition.Eligible.Intersect(disqualified))] };

    private ErrorCode Judge(ClusterImage image, PartitionImage partition, PartitionChange change) => change switch
    {
        _ when change.LeaderEpoch < partition.LeaderEpoch => ErrorCode.FencedLeaderEpoch,
        // An epoch of the future: the sender knows a later image than this node.
        _ when change.LeaderEpoch > partition.LeaderEpoch || change.PartitionEpoch > partition.PartitionEpoch => ErrorCode.NotController,
        _ when partition.Leader != BrokerId => ErrorCode.InvalidRequest,
        _ when change.PartitionEpoch < partition.PartitionEpoch => ErrorCode.InvalidUpdateVersion,
        _ when !change.NewIsr.Contains(BrokerId) || change.NewIsr.Any(id => !partition.Replicas.Contains(id)) => ErrorCode.InvalidRequest,
        _ when change.NewIsr.Any(id => image.BrokerOrNull(id) is not { IsActive: true }) => ErrorCode.IneligibleReplica,
        _ when change.NewIsr.Zip(change.BrokerEpochs).Any(m => m.Second >= 0 && m.Second != image.Brokers[m.First].Epoch) => ErrorCode.IneligibleReplica,
        _ => ErrorCode.None,
    };
}
