using System.Collections.Immutable;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Commands;

/// <summary>A leader's wish for a new ISR of one partition, with the epochs it believes in.</summary>
public sealed record PartitionChange(Guid TopicId, int Partition, LeaderEpoch LeaderEpoch, int PartitionEpoch, ImmutableArray<int> NewIsr)
{
    /// <summary>For each member of <see cref="NewIsr"/> the broker epoch under which it has caught up, or −1 (KIP-903). Empty if none is checked.</summary>
    public ImmutableArray<long> BrokerEpochs { get; init; } = [];

    /// <summary>Unverified replicas that have to copy the log anew, and so cannot stay eligible.</summary>
    public ImmutableArray<int> Disqualified { get; init; } = [];
}
