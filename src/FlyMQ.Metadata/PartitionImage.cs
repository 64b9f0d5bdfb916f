using System.Collections.Immutable;
using FlyMQ.Records;

namespace FlyMQ.Metadata;

/// <summary>A partition's replicas and leader. Every change raises <paramref name="PartitionEpoch"/>; a change of leader or of the set of replicas raises both epochs.</summary>
/// <param name="Leader">A broker id, or <see cref="NoLeader"/>.</param>
/// <param name="Replicas">The first one is the preferred leader.</param>
/// <param name="Isr">The last in-sync replica stays in it while it is away. Empty only after that one has lost its records, or has not stopped cleanly.</param>
public sealed record PartitionImage(
    int Leader,
    LeaderEpoch LeaderEpoch,
    int PartitionEpoch,
    ImmutableArray<int> Replicas,
    ImmutableArray<int> Isr)
{
    /// <summary>Kafka's "no leader".</summary>
    public const int NoLeader = -1;

    /// <summary>Both epochs rise by this much when a cluster is recovered from one voter.</summary>
    public const int RecoveryEpochGap = 10_000;

    /// <summary>
    /// Replicas that left the ISR while it was smaller than <c>min.insync.replicas</c> (KIP-966). Nothing has been committed since, so each of them may lead.
    /// </summary>
    public ImmutableArray<int> Eligible { get; init; } = [];

    /// <summary>Replicas that were added or have lost records, and have not been in sync since. Even an unclean election prefers any other.</summary>
    public ImmutableArray<int> Incomplete { get; init; } = [];

    /// <summary>The members of <see cref="Replicas"/> that a move under way has added. They leave if it is cancelled (KIP-455).</summary>
    public ImmutableArray<int> Adding { get; init; } = [];

    /// <summary>The members of <see cref="Replicas"/> that leave when the move is complete.</summary>
    public ImmutableArray<int> Removing { get; init; } = [];

    /// <summary>The order of the replicas before the move, so that a cancellation brings the preferred leader back.</summary>
    public ImmutableArray<int> FormerOrder { get; init; } = [];

    /// <summary>The members of <see cref="Eligible"/> that lead only after their logs were compared.</summary>
    public ImmutableArray<UnverifiedReplica> Unverified { get; init; } = [];

    /// <summary>The last leader epoch that began with an unclean election or a recovery; 0 if none has.</summary>
    public LeaderEpoch UncleanEpoch { get; init; }

    public bool IsMoving => !Adding.IsEmpty || !Removing.IsEmpty;

    /// <summary>The replicas once no move is under way.</summary>
    public ImmutableArray<int> Target => Removing.IsEmpty ? Replicas : Replicas.RemoveRange(Removing);

    /// <summary>The number of replicas. A move changes it only when it is complete.</summary>
    public int ReplicationFactor => Replicas.Length - Adding.Length;

    public bool IsUnderReplicated => Isr.Length < ReplicationFactor;

    public bool HasLeader => Leader != NoLeader;

    /// <summary>It was restored from the bucket, and has had no leader since. Any other rise of the leader epoch raises both epochs.</summary>
    internal bool AwaitsFirstLeader => !HasLeader && PartitionEpoch == 0 && LeaderEpoch.Value > 0;

    /// <summary>This new partition as the heir of another's records. That one may have had epochs that its image does not show.</summary>
    internal PartitionImage After(PartitionImage former) => this with { LeaderEpoch = new LeaderEpoch(former.LeaderEpoch.Value + RecoveryEpochGap) };

    /// <summary>Whether a replica on another broker is known to have every committed record.</summary>
    public bool HasOtherCompleteCopy(int broker) => Isr.Concat(Eligible).Any(replica => replica != broker);

    /// <summary>Whether a replica may lead without a comparison of logs.</summary>
    internal bool IsComplete(int broker) => Isr.Contains(broker) || (Eligible.Contains(broker) && UnverifiedOrNull(broker) is null);

    public UnverifiedReplica? UnverifiedOrNull(int broker) => Unverified.IsEmpty ? null : Unverified.FirstOrDefault(replica => replica.Id == broker);
}
