using System.Collections.Immutable;

namespace FlyMQ.Metadata;

/// <summary>
/// The feature levels (KIP-584) that this release has. A client reads from them what it may use. Kafka's levels for newer groups and
/// share groups are missing as long as FlyMQ does not have these.
/// </summary>
public static class ClusterFeatures
{
    /// <summary>The level of Apache Kafka 4.4, whose APIs and record formats FlyMQ speaks.</summary>
    private const short Kafka44 = 33;

    /// <summary>Each transaction has its own producer epoch, and a produce adds its partitions (KIP-890).</summary>
    private const short EpochPerTransaction = 2;

    public static readonly ImmutableSortedDictionary<string, short> Levels =
        ImmutableSortedDictionary.Create<string, short>(StringComparer.Ordinal).Add("metadata.version", Kafka44).Add("transaction.version", EpochPerTransaction);
}
