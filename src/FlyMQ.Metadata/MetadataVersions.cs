namespace FlyMQ.Metadata;

/// <summary>
/// The levels of <c>metadata.version</c>. The cluster's finalised level says what nodes may write to the metadata log and
/// send each other, so that nodes of two releases can run side by side.
/// </summary>
public static class MetadataVersions
{
    public const string Feature = "metadata.version";

    /// <summary>One node, or three. The number is that of Apache Kafka 4.4. Later levels are FlyMQ's own.</summary>
    public const short FixedNodes = 33;

    /// <summary>Nodes without a vote, addresses that change, and replicas that move.</summary>
    public const short ChangingNodes = 34;

    /// <summary>
    /// Release 0.2.0: elections that compare logs, folders that are recognised as old, brokers that step aside, multiplexed
    /// calls, consumer groups (KIP-848), share groups (KIP-932), schemas, tiered storage and mirrors.
    /// </summary>
    public const short ComparedLogs = 35;

    /// <summary>The cold pages of share groups, which hold their dead and delayed jobs, and the keys that came with them.</summary>
    public const short DeadJobs = 36;

    /// <summary>The schemas that follow a mirror's source, and the ids that a cluster keeps for itself.</summary>
    public const short MirroredSchemas = DeadJobs;

    /// <summary>The bucket as a backup: its history, its savepoints, and the commands that serve them.</summary>
    public const short Backups = DeadJobs;

    /// <summary>The savepoints of mirrored topics, the markers that withdraw transactions, and the ends of promoted topics.</summary>
    public const short MirrorSavepoints = DeadJobs;

    /// <summary>Mirrors copy share groups and the keys of all groups, and topics keep the ids that dead letters name.</summary>
    public const short MirroredShares = DeadJobs;

    /// <summary>The users that follow a mirror's source, and what a mirror remembers of its rules and quotas.</summary>
    public const short MirroredAccess = DeadJobs;

    /// <summary>The runs of a cluster, a mirror's mark of its source, and the source's epochs of compacted copies.</summary>
    public const short Histories = DeadJobs;

    /// <summary>The lowest level whose stored data a node reads.</summary>
    public const short Oldest = FixedNodes;

    /// <summary>
    /// A starting node raises a lower level to this one, and refuses nodes that do not read it. So only the commands
    /// that replay an old log meet a lower one.
    /// </summary>
    public const short LowestServed = ComparedLogs;

    public const short Latest = DeadJobs;

    /// <summary>The finalised level.</summary>
    public static short Of(ClusterImage image) => image.Features.GetValueOrDefault(Feature, Oldest);

    /// <exception cref="InvalidDataException">A later release has finalised a level that this one would misread.</exception>
    public static void RequireKnown(ClusterImage image)
    {
        if (Of(image) > Latest)
        {
            throw new InvalidDataException(
                $"The cluster has {Feature} {Of(image)}, and this release reads at most {Latest}. Start a later release."
            );
        }
    }

    /// <summary>Says why <paramref name="what"/> is not possible yet; null if the cluster has the level.</summary>
    public static string? Lacking(ClusterImage image, short level, string what) =>
        Of(image) >= level
            ? null
            : $"{what} needs {Feature} {level}, and the cluster has {Of(image)}. Upgrade all nodes, and then run "
                + "\"flymq-cli cluster finalize\".";
}
