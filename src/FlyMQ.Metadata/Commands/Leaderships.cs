using System.Collections.Immutable;
using System.Globalization;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Commands;

/// <summary>
/// Moves the leaders and in-sync sets of one topic's partitions. Only an active replica that has every committed record may lead: a member of the ISR, or else an eligible one (KIP-966).
/// The last member of an ISR stays in it while away (KIP-841). A method that changes nothing returns the same object.
/// </summary>
internal readonly record struct Leaderships(ClusterImage Image, TopicImage Topic)
{
    private const string MinInSyncKey = "min.insync.replicas";

    /// <summary>Takes a broker that is no longer active out of leaderships and in-sync sets.</summary>
    public static void Leave(ImageEdit edit, int broker) => PartitionEdits.OfBroker(edit, broker, (topic, partition) => topic.Leave(partition, broker));

    /// <summary>Gives an active broker the partitions that wait for it.</summary>
    public static void Return(ImageEdit edit, int broker)
    {
        if (edit.Image.BrokerOrNull(broker) is { IsActive: true })
        {
            PartitionEdits.OfBroker(edit, broker, (topic, partition) => !partition.HasLeader && MayLead(partition, broker) ? topic.Elect(partition) : partition);
        }
    }

    public static bool MayLead(PartitionImage partition, int broker) => partition.Isr.Contains(broker) || partition.Eligible.Contains(broker);

    public static PartitionImage WithLeader(PartitionImage partition, int leader) => partition with
    {
        Leader = leader,
        LeaderEpoch = new LeaderEpoch(partition.LeaderEpoch.Value + 1),
        PartitionEpoch = partition.PartitionEpoch + 1,
    };

    /// <summary>The first replica in preference order that is among the candidates and active, or <see cref="PartitionImage.NoLeader"/>.</summary>
    public int Choose(PartitionImage partition, ImmutableArray<int> candidates)
    {
        foreach (var replica in partition.Replicas)
        {
            if (candidates.Contains(replica) && Image.BrokerOrNull(replica) is { IsActive: true })
            {
                return replica;
            }
        }

        return PartitionImage.NoLeader;
    }

    /// <summary>Begins a leader epoch, without a leader if none may lead.</summary>
    public PartitionImage Elect(PartitionImage partition)
    {
        var leader = Choose(partition, partition.Isr);
        return leader == PartitionImage.NoLeader && Choose(partition, partition.Eligible) is var eligible and not PartitionImage.NoLeader
            ? WithIsr(WithLeader(partition, eligible), [eligible]) with { PartitionEpoch = partition.PartitionEpoch + 1 }
            : WithLeader(partition, leader);
    }

    /// <summary>Replaces the ISR. Below the minimum its former members stay eligible, and the leader commits nothing without them.</summary>
    public PartitionImage WithIsr(PartitionImage partition, ImmutableArray<int> isr) => partition with
    {
        Isr = isr,
        Eligible = isr.Length >= MinInSync(partition) ? [] : [.. partition.Eligible.Union(partition.Isr).Except(isr)],
        Incomplete = partition.Incomplete.RemoveRange(isr),
        PartitionEpoch = partition.PartitionEpoch + 1,
    };

    /// <summary>Takes a replica that has all its records out of the leadership and, unless it is the last, out of the ISR.</summary>
    public PartitionImage Leave(PartitionImage partition, int broker) =>
        ElectIfLedBy(broker, partition, partition.Isr.Length > 1 && partition.Isr.Contains(broker) ? WithIsr(partition, partition.Isr.Remove(broker)) : partition);

    /// <summary>Takes a replica that may lack committed records out of everything from which it could be elected.</summary>
    public PartitionImage Disqualify(PartitionImage partition, int broker)
    {
        var next = WithIsr(partition, partition.Isr.Remove(broker));
        return ElectIfLedBy(broker, partition, next with { Eligible = next.Eligible.Remove(broker) });
    }

    /// <summary>The same for a replica that has lost records for sure. An only replica goes on with what it has.</summary>
    public PartitionImage Lose(PartitionImage partition, int broker) =>
        partition.Replicas.Length == 1 ? partition : Disqualify(partition, broker) with { Incomplete = partition.Incomplete.Remove(broker).Add(broker) };

    /// <summary>The value that the partition's leader goes by. Every node finds the same, because all sources are in the image.</summary>
    public int MinInSync(PartitionImage partition)
    {
        if (partition.ReplicationFactor <= 1)
        {
            return 1;
        }

        var broker = partition.HasLeader ? partition.Leader : partition.Replicas[0];
        var set = Topic.Configs.GetValueOrDefault(MinInSyncKey)
            ?? Image.ConfigsOf(ConfigResource.Broker(broker)).GetValueOrDefault(MinInSyncKey)
            ?? Image.ConfigsOf(ConfigResource.AllBrokers).GetValueOrDefault(MinInSyncKey);
        var wanted = int.TryParse(set, CultureInfo.InvariantCulture, out var value) ? value : Image.BrokerOrNull(broker)?.MinInSyncReplicas ?? 1;
        return Math.Clamp(wanted, 1, partition.ReplicationFactor);
    }

    private PartitionImage ElectIfLedBy(int broker, PartitionImage before, PartitionImage next) =>
        before.Leader == broker ? Elect(next) with { PartitionEpoch = before.PartitionEpoch + 1 } : next;
}
