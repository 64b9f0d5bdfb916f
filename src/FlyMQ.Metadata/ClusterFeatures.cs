using System.Collections.Immutable;

namespace FlyMQ.Metadata;

/// <summary>
/// The feature levels (KIP-584) that this release has. A client reads from them what it may use. Kafka's levels for newer groups and
/// share groups are missing as long as FlyMQ does not have these.
/// </summary>
public static class ClusterFeatures
{
    /// <summary>Each transaction has its own producer epoch, and a produce adds its partitions (KIP-890).</summary>
    private const short EpochPerTransaction = 2;

    public static readonly ImmutableSortedDictionary<string, short> Levels =
        ImmutableSortedDictionary.Create<string, short>(StringComparer.Ordinal).Add(MetadataVersions.Feature, MetadataVersions.Latest).Add("transaction.version", EpochPerTransaction);
}
