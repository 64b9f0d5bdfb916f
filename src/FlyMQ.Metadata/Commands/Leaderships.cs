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
            PartitionEdits.OfBroker(edit, broker, (topic, partition) => !partition.HasLeader && MayLead(partition, broker) ? topic.ElectIfAny(partition) : partition);
        }
    }

    public static bool MayLead(PartitionImage partition, int broker) => partition.Isr.Contains(broker) || partition.Eligible.Contains(broker);

    public static PartitionImage WithLeader(PartitionImage partition, int leader) => partition with
    {
        Leader = leader,
        LeaderEpoch = new LeaderEpoch(partition.LeaderEpoch.Value + 1),
        PartitionEpoch = partition.PartitionEpoch + 1,
        // Under a leader the logs change.
        Unverified = partition.Unverified.IsEmpty ? [] : [.. partition.Unverified.Select(replica => new UnverifiedReplica(replica.Id))],
    };

    /// <summary>Lets the replicas cut committed records of earlier epochs.</summary>
    public static PartitionImage MarkUnclean(ClusterImage image, PartitionImage partition) =>
        MetadataVersions.Of(image) >= MetadataVersions.ComparedLogs ? partition with { UncleanEpoch = partition.LeaderEpoch, Unverified = [] } : partition;

    /// <summary>The first replica in preference order that is among the candidates and active, or <see cref="PartitionImage.NoLeader"/>. Demoted brokers come last.</summary>
    public int Choose(PartitionImage partition, ImmutableArray<int> candidates)
    {
        var demoted = PartitionImage.NoLeader;
        foreach (var replica in partition.Replicas)
        {
            if (candidates.Contains(replica) && Image.BrokerOrNull(replica) is { IsActive: true } broker)
            {
                if (!broker.IsDemoted)
                {
                    return replica;
                }

                demoted = demoted == PartitionImage.NoLeader ? replica : demoted;
            }
        }

        return demoted;
    }

    /// <summary>Begins a leader epoch, without a leader if none may lead.</summary>
    public PartitionImage Elect(PartitionImage partition)
    {
        var (image, leader) = (Image, Choose(partition, partition.Isr));
        leader = leader == PartitionImage.NoLeader ? Choose(partition, partition.Eligible.RemoveAll(id => !partition.IsComplete(id))) : leader;
        leader = leader == PartitionImage.NoLeader && !partition.Unverified.IsEmpty
            ? Choose(partition, LogComparison.Complete(partition, id => image.BrokerOrNull(id) is { IsActive: true }))
            : leader;
        // The others were eligible only for the comparison.
        partition = leader != PartitionImage.NoLeader && LogComparison.IsAmongAll(partition) ? partition with { Eligible = [], Unverified = [] } : partition;
        return leader == PartitionImage.NoLeader || partition.Isr.Contains(leader)
            ? WithLeader(partition, leader)
            : WithIsr(WithLeader(partition, leader), [leader]) with { PartitionEpoch = partition.PartitionEpoch + 1 };
    }

    /// <summary>The last step of every change of a partition: any change may complete a comparison of logs, or a move.</summary>
    public PartitionImage Settle(PartitionImage partition)
    {
        if (!partition.Unverified.IsEmpty)
        {
            partition = TrimUnverified(partition);
            partition = partition.HasLeader ? partition : TrimUnverified(ElectIfAny(partition));
        }

        return TrimUnverified(Moves.CompleteIfDue(this, partition));
    }

    /// <summary>Replaces the ISR. Below the minimum its former members stay eligible, and the leader commits nothing without them.</summary>
    /// <param name="isLeadersWish">
    /// After unclean stops they stay eligible above the minimum too, until a leader shows that it lives. All replicas may have stopped at once, and their logs are needed for the comparison.
    /// </param>
    public PartitionImage WithIsr(PartitionImage partition, ImmutableArray<int> isr, bool isLeadersWish = false) => partition with
    {
        Isr = isr,
        Eligible = isr.Length >= MinInSync(partition) && (isLeadersWish || partition.Unverified.IsEmpty) ? [] : [.. partition.Eligible.Union(partition.Isr).Except(isr)],
        Incomplete = partition.Incomplete.RemoveRange(isr),
        PartitionEpoch = partition.PartitionEpoch + 1,
    };

    /// <summary>Lets a replica that has not stopped cleanly lead only after a comparison of logs. The last one that may lead needs none, because no other has more.</summary>
    public PartitionImage Doubt(PartitionImage partition, int broker)
    {
        if (!MayLead(partition, broker) || !partition.HasOtherCompleteCopy(broker))
        {
            return partition;
        }

        var next = partition with { Unverified = partition.Unverified.RemoveAll(replica => replica.Id == broker).Add(new UnverifiedReplica(broker)) };
        return ElectIfLedBy(broker, partition, WithIsr(next, partition.Isr.Remove(broker)));
    }

    /// <summary>
    /// Gives the leadership to a complete replica. The former leader leaves the ISR, even a minimal one. It may be unable to follow too, and would get the leadership back from there.
    /// </summary>
    public PartitionImage Replace(PartitionImage partition, int successor)
    {
        var isr = partition.Isr.Contains(successor) ? partition.Isr.Remove(partition.Leader) : [successor];
        return WithLeader(WithIsr(partition, isr), successor) with { PartitionEpoch = partition.PartitionEpoch + 1 };
    }

    /// <summary>Takes a demoted broker out of the leadership and the ISR, as far as the other members can stand in.</summary>
    public PartitionImage Demote(PartitionImage partition, int broker)
    {
        if (!partition.Isr.Contains(broker) || Choose(partition, partition.Isr) is not (var best and >= 0) || Image.Brokers[best].IsDemoted)
        {
            return partition;
        }

        var next = partition.Isr.Length > MinInSync(partition) ? WithIsr(partition, partition.Isr.Remove(broker)) : partition;
        return partition.Leader == broker ? WithLeader(next, best) with { PartitionEpoch = partition.PartitionEpoch + 1 } : next;
    }

    /// <summary>Takes a replica that has all its records out of the leadership and, unless it is the last, out of the ISR.</summary>
    public PartitionImage Leave(PartitionImage partition, int broker) =>
        ElectIfLedBy(broker, partition, partition.Isr.Length > 1 && partition.Isr.Contains(broker) ? WithIsr(partition, partition.Isr.Remove(broker)) : partition);

    /// <summary>Takes a replica that may lack committed records out of everything from which it could be elected.</summary>
    public PartitionImage Disqualify(PartitionImage partition, int broker)
    {
        var next = WithIsr(partition, partition.Isr.Remove(broker));
        return ElectIfLedBy(broker, partition, next with { Eligible = next.Eligible.Remove(broker) });
    }

    /// <summary>The same for a replica that has lost records for sure. An only replica goes on with what it has, and those of a restored partition begin in new folders.</summary>
    public PartitionImage Lose(PartitionImage partition, int broker) =>
        partition.Replicas.Length == 1 || partition.AwaitsFirstLeader ? partition : Disqualify(partition, broker) with { Incomplete = partition.Incomplete.Remove(broker).Add(broker) };

    /// <summary>
    /// The same for a replica from an old folder. If it is not the first to be lost and leaves none that may lead, all nodes were restored from backups.
    /// The longest of all logs leads then.
    /// </summary>
    public PartitionImage LoseOrCompareAll(PartitionImage partition, int broker)
    {
        if (LogComparison.IsAmongAll(partition))
        {
            return partition with { Incomplete = partition.Incomplete.Remove(broker).Add(broker) };
        }

        var lost = Lose(partition, broker);
        return lost is { Isr: [], Eligible: [], Incomplete.Length: > 1 } && MayLead(partition, broker)
            ? lost with { Eligible = lost.Replicas, Unverified = [.. lost.Replicas.Select(id => new UnverifiedReplica(id))] }
            : lost;
    }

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

    private static PartitionImage TrimUnverified(PartitionImage partition) => partition.Unverified.IsEmpty
        ? partition
        : partition with { Unverified = partition.Unverified.RemoveAll(replica => !partition.Eligible.Contains(replica.Id)) };

    // An epoch without a leader goes on, because the reports of logs belong to it.
    private PartitionImage ElectIfAny(PartitionImage partition) => Elect(partition) is { HasLeader: true } elected ? elected : partition;

    private PartitionImage ElectIfLedBy(int broker, PartitionImage before, PartitionImage next) =>
        before.Leader == broker ? Elect(next) with { PartitionEpoch = before.PartitionEpoch + 1 } : next;
}
