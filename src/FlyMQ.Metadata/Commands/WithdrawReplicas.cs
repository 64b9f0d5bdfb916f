using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Commands;

public enum ReplicaTrouble
{
    /// <summary>The replica has all its records, and takes no more. It leaves only an ISR that can do without it.</summary>
    DiskFull,

    /// <summary>Some of its records cannot be read. It stays unless another one has all committed records.</summary>
    Damaged,

    /// <summary>Its log is gone. Only a process that has not registered yet says so.</summary>
    Lost,

    /// <summary>
    /// Its log is from an old copy of the folder. It counts as lost, unless the other complete ones are lost too.
    /// </summary>
    Old,
}

/// <summary>
/// A broker takes replicas of its own out of leaderships and in-sync sets. That is always safe, so it needs no broker
/// epoch: a starting process says so before it opens its logs.
/// </summary>
public sealed record WithdrawReplicas(
    Guid Id,
    int BrokerId,
    ReplicaTrouble Trouble,
    ImmutableArray<TopicIdPartition> Partitions
) : MetadataCommand(Id)
{
    public override CommandType Type => CommandType.WithdrawReplicas;

    public override bool IsVital => true;

    /// <summary>Whether the command would change a partition.</summary>
    public static bool IsNeeded(ClusterImage image, TopicIdPartition id, int broker, ReplicaTrouble trouble) =>
        image.TopicOrNull(id.TopicId) is { } topic
        && topic.PartitionOrNull(id.Partition) is { } partition
        && !ReferenceEquals(Withdraw(new Leaderships(image, topic), partition, broker, trouble), partition);

    internal override void Write(MetadataWriter writer)
    {
        writer.Int(BrokerId);
        writer.Int((int)Trouble);
        writer.List(Partitions, static (w, id) =>
        {
            w.Uuid(id.TopicId);
            w.Int(id.Partition);
        });
    }

    internal static WithdrawReplicas Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            reader.Int32(),
            (ReplicaTrouble)reader.Int32(),
            reader.List(static (ref MetadataReader r) => new TopicIdPartition(r.Uuid(), r.Int32()))
        );

    internal override CommandResult Apply(ImageEdit edit)
    {
        // A leader may still have a fetch of the last process, and would put the replica back into the ISR for it.
        if (Trouble is ReplicaTrouble.Lost or ReplicaTrouble.Old && edit.Image.BrokerOrNull(BrokerId) is { } broker)
        {
            edit.Put(broker with { Epoch = edit.Image.Version });
        }

        PartitionEdits.Apply(
            edit,
            Partitions,
            static id => id,
            ErrorCode.UnknownTopicId,
            (topic, partition, _) => (ErrorCode.None, Withdraw(topic, partition, BrokerId, Trouble))
        );
        return CommandResult.Ok;
    }

    private static PartitionImage Withdraw(
        Leaderships topic,
        PartitionImage partition,
        int broker,
        ReplicaTrouble trouble
    )
    {
        if (!partition.Replicas.Contains(broker))
        {
            return partition;
        }

        return trouble switch
        {
            ReplicaTrouble.Lost => topic.Lose(partition, broker),
            ReplicaTrouble.Old => topic.LoseOrCompareAll(partition, broker),
            ReplicaTrouble.Damaged when partition.Incomplete.Contains(broker) => partition,
            ReplicaTrouble.Damaged when partition.HasOtherCompleteCopy(broker) => topic.Lose(partition, broker),
            ReplicaTrouble.DiskFull when partition.Isr.Length > topic.MinInSync(partition) => topic.Leave(
                partition,
                broker
            ),
            _ => partition,
        };
    }
}
