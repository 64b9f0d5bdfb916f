using System.Collections.Immutable;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Replication;

/// <summary>What the cluster's metadata says of a partition, as one of its replicas needs it.</summary>
/// <param name="Self">This node.</param>
/// <param name="Leader">−1 while there is none.</param>
/// <param name="Eligible">Replicas outside the ISR that may still be elected, so must not fall behind (KIP-966).</param>
public sealed record ReplicaAssignment(
    int Self,
    int Leader,
    LeaderEpoch LeaderEpoch,
    int PartitionEpoch,
    ImmutableArray<int> Replicas,
    ImmutableArray<int> Isr,
    ImmutableArray<int> Eligible
)
{
    /// <summary>The replicas that a move under way has added.</summary>
    public ImmutableArray<int> Adding { get; init; } = [];

    /// <summary>The eligible replicas that have not stopped cleanly, and so may lack committed records.</summary>
    public ImmutableArray<int> Unverified { get; init; } = [];

    /// <summary>A move under way removes this node's replica.</summary>
    public bool IsMovingAway { get; init; }

    /// <summary>This node's replica is new, has lost records or is from an old folder, and has not been in sync since.</summary>
    public bool IsIncomplete { get; init; }

    /// <summary>The first replica gets the leadership once it is in sync.</summary>
    public bool PrefersFirst { get; init; }

    /// <summary>A log that ends before this epoch may have committed records that an unclean election has given up.</summary>
    public LeaderEpoch UncleanEpoch { get; init; } = new(int.MaxValue);

    /// <summary>The most that <c>min.insync.replicas</c> can ask for.</summary>
    public int ReplicationFactor => Replicas.Length - Adding.Length;
}

/// <summary>The ISR that a leader asks the controller for.</summary>
/// <param name="BrokerEpochs">One for each member: that of its fetch if it is new, else −1 (KIP-903).</param>
public sealed record IsrProposal(
    LeaderEpoch LeaderEpoch,
    int PartitionEpoch,
    ImmutableArray<int> Isr,
    ImmutableArray<long> BrokerEpochs
)
{
    /// <summary>Unverified replicas that have to copy the log anew, and so cannot stay eligible.</summary>
    public ImmutableArray<int> Disqualified { get; init; } = [];
}

/// <summary>How far a follower is behind, as its leader knows it.</summary>
/// <param name="Records">The offsets that it has not reported as flushed; all of them before its first fetch.</param>
/// <param name="Milliseconds">About the time since it last had all that the leader had.</param>
public readonly record struct FollowerLag(int Replica, bool IsInSync, long Records, long Milliseconds)
{
    /// <summary>A move under way has added the follower, so it is expected to be behind.</summary>
    public bool IsAdding { get; init; }
}
