using System.Collections.Immutable;
using FlyMQ.Records;

namespace FlyMQ.Metadata;

/// <summary>A partition's replicas and leader. Every change raises <paramref name="PartitionEpoch"/>; a change of leader raises both epochs.</summary>
/// <param name="Leader">A broker id, or <see cref="NoLeader"/>.</param>
/// <param name="Replicas">The first one is the preferred leader.</param>
/// <param name="Isr">The last in-sync replica stays in it while it is away. Empty only after that one has lost its records.</param>
public sealed record PartitionImage(
    int Leader,
    LeaderEpoch LeaderEpoch,
    int PartitionEpoch,
    ImmutableArray<int> Replicas,
    ImmutableArray<int> Isr)
{
    /// <summary>Kafka's "no leader".</summary>
    public const int NoLeader = -1;

    /// <summary>
    /// Replicas that left the ISR while it was smaller than <c>min.insync.replicas</c> (KIP-966). Nothing has been committed since, so each of them may lead.
    /// </summary>
    public ImmutableArray<int> Eligible { get; init; } = [];

    /// <summary>Replicas that have lost records, and have not been in sync since. Even an unclean election prefers any other.</summary>
    public ImmutableArray<int> Incomplete { get; init; } = [];

    public bool HasLeader => Leader != NoLeader;

    /// <summary>Whether a replica on another broker is known to have every committed record.</summary>
    public bool HasOtherCompleteCopy(int broker) => Isr.Concat(Eligible).Any(replica => replica != broker);
}
