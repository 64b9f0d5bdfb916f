using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Commands;

/// <summary>
/// Gives up the records of nodes that are lost for good, and leaves each partition a replica that may lead. It is
/// written to the survivor's log while no node runs.
/// </summary>
/// <param name="Alone">The survivor becomes a single node, with the only replica of each partition.</param>
public sealed record RecoverCluster(Guid Id, int Survivor, ImmutableArray<int> Lost, bool Alone) : MetadataCommand(Id)
{
    // The lost voters may have handed out numbers that the survivor never heard of. Clients and logs remember them.
    private const int EpochGap = PartitionImage.RecoveryEpochGap;
    private const long ProducerIdGap = 1_000_000_000;
    private const long SchemaIdGap = 1_000_000;

    public override CommandType Type => CommandType.RecoverCluster;

    internal override void Write(MetadataWriter writer)
    {
        writer.Int(Survivor);
        writer.Ints(Lost.AsSpan());
        writer.Bool(Alone);
    }

    internal static RecoverCluster Read(Guid id, ref MetadataReader reader) =>
        new(id, reader.Int32(), reader.Ints(), reader.Bool());

    internal static void SkipLostIds(ImageEdit edit)
    {
        edit.SetNextProducerId(edit.Image.NextProducerId + ProducerIdGap);
        if (MetadataVersions.Of(edit.Image) >= MetadataVersions.ComparedLogs)
        {
            edit.SetSchemas(edit.Image.Schemas with { NextId = edit.Image.Schemas.NextId + SchemaIdGap });
        }
    }

    internal override CommandResult Apply(ImageEdit edit)
    {
        SkipLostIds(edit);
        // The lost voters may only be cut off.
        DisownBucket.Disown(edit);
        foreach (var broker in edit.Image.Brokers.Values)
        {
            edit.Put(broker with { Fenced = true, Epoch = edit.Image.Version, Address = null });
            if (Alone && broker.Id != Survivor)
            {
                edit.RemoveBroker(broker.Id);
            }
        }

        foreach (var topic in edit.Image.TopicsById.Values)
        {
            var recovered = topic.Partitions.Select(partition =>
                Leaderships.MarkUnclean(edit.Image, Recover(partition))
            );
            edit.Put(topic with { Partitions = [.. recovered] });
        }

        foreach (var broker in edit.Image.Brokers.Keys)
        {
            Leaderships.Leave(edit, broker);
        }

        return CommandResult.Ok;
    }

    private PartitionImage Recover(PartitionImage partition)
    {
        var fresh = new PartitionImage(
            PartitionImage.NoLeader,
            new LeaderEpoch(partition.LeaderEpoch.Value + EpochGap),
            partition.PartitionEpoch + EpochGap,
            Replicas: [Survivor],
            Isr: [Survivor]
        );
        var left = partition.Replicas.RemoveRange(Lost);
        if (Alone || left.IsEmpty)
        {
            return Alone ? fresh : fresh with { Replicas = partition.Replicas.SetItem(0, Survivor) };
        }

        ImmutableArray<int> isr = [.. left.Where(replica => Leaderships.MayLead(partition, replica))];
        // The survivor's metadata ends where it has fallen behind, and another replica may have gone on from there.
        isr = isr.Length > 1 ? isr.Remove(Survivor) : isr;
        isr = isr.IsEmpty ? [left.MinBy(replica => partition.Incomplete.Contains(replica))] : isr;
        return partition with
        {
            Leader = fresh.Leader,
            LeaderEpoch = fresh.LeaderEpoch,
            PartitionEpoch = fresh.PartitionEpoch,
            Isr = isr,
            Eligible = [],
            Incomplete = [.. partition.Incomplete.Union(partition.Replicas.Intersect(Lost)).Except(isr)],
        };
    }
}
