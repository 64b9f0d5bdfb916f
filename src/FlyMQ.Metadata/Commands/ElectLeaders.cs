using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Commands;

/// <summary>
/// Elects leaders on request: the preferred replica (the first one), or with <paramref name="Unclean"/> any active replica of a partition
/// without leader, which may lose records (KIP-460).
/// </summary>
public sealed record ElectLeaders(Guid Id, bool Unclean, ImmutableArray<TopicIdPartition> Partitions) : MetadataCommand(Id)
{
    private static readonly TopicImage AnyTopic = new(Guid.Empty, "", false, [], ClusterImage.NoConfigs);

    public override CommandType Type => CommandType.ElectLeaders;

    internal override void Write(MetadataWriter writer)
    {
        writer.Bool(Unclean);
        writer.List(Partitions, static (w, p) =>
        {
            w.Uuid(p.TopicId);
            w.Int(p.Partition);
        });
    }

    internal static ElectLeaders Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Bool(), reader.List(static (ref MetadataReader r) => new TopicIdPartition(r.Uuid(), r.Int32())));

    internal override CommandResult Apply(ImageEdit edit) =>
        PartitionEdits.Apply(edit, Partitions, static id => id, ErrorCode.UnknownTopicOrPartition, (topic, partition, _) => Outcome(topic, partition, Unclean));

    /// <summary>The result that an election would have. Handlers propose only elections for which this is no error.</summary>
    public static ErrorCode Judge(ClusterImage image, PartitionImage? partition, bool unclean) => partition is null
        ? ErrorCode.UnknownTopicOrPartition
        // Whether there is a leader to elect does not depend on the topic.
        : Outcome(new Leaderships(image, AnyTopic), partition, unclean).Error;

    private static (ErrorCode Error, PartitionImage Next) Outcome(Leaderships topic, PartitionImage partition, bool unclean) =>
        unclean ? ElectAny(topic, partition) : ElectPreferred(topic.Image, partition);

    private static (ErrorCode, PartitionImage) ElectPreferred(ClusterImage image, PartitionImage partition)
    {
        var preferred = partition.Replicas[0];
        return partition.Leader == preferred ? (ErrorCode.ElectionNotNeeded, partition)
            : partition.Isr.Contains(preferred) && image.BrokerOrNull(preferred) is { IsActive: true }
                ? (ErrorCode.None, Leaderships.WithLeader(partition, preferred))
                : (ErrorCode.PreferredLeaderNotAvailable, partition);
    }

    private static (ErrorCode, PartitionImage) ElectAny(Leaderships topic, PartitionImage partition)
    {
        if (partition.HasLeader)
        {
            return (ErrorCode.ElectionNotNeeded, partition);
        }

        if (topic.Elect(partition) is { HasLeader: true } clean)
        {
            return (ErrorCode.None, clean);
        }

        // An emptied replica would have the others cut all their records when they return.
        var whole = partition.Replicas.RemoveRange(partition.Incomplete);
        var longest = LogComparison.Longest(partition, id => topic.Image.BrokerOrNull(id) is { IsActive: true });
        var leader = topic.Choose(partition, longest.IsEmpty ? partition.Eligible : longest);
        leader = leader == PartitionImage.NoLeader ? topic.Choose(partition, whole.IsEmpty ? partition.Replicas : whole) : leader;
        if (leader == PartitionImage.NoLeader)
        {
            return (ErrorCode.EligibleLeadersNotAvailable, partition);
        }

        var elected = Leaderships.WithLeader(partition with { Isr = [leader], Eligible = [], Incomplete = partition.Incomplete.Remove(leader) }, leader);
        return (ErrorCode.None, Leaderships.MarkUnclean(topic.Image, elected));
    }
}
