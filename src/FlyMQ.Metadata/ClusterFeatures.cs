using System.Collections.Immutable;

namespace FlyMQ.Metadata;

/// <summary>
/// The feature levels (KIP-584) that this release has. A client reads from them what it may use. Kafka's level for
/// streams groups is missing as long as FlyMQ does not have these.
/// </summary>
public static class ClusterFeatures
{
    /// <summary>Level 1 has consumer groups (KIP-848). It is not stored, because every cluster has it.</summary>
    public const string Groups = "group.version";

    /// <summary>Level 2 has share groups with dead letters (KIP-932, KIP-1191). It is not stored either.</summary>
    public const string Shares = "share.version";

    /// <summary>Each transaction has its own producer epoch, and a produce adds its partitions (KIP-890).</summary>
    private const short EpochPerTransaction = 2;

    /// <summary>The levels that a new cluster stores.</summary>
    public static readonly ImmutableSortedDictionary<string, short> Levels =
        ImmutableSortedDictionary.Create<string, short>(StringComparer.Ordinal).Add(MetadataVersions.Feature, MetadataVersions.Latest).Add("transaction.version", EpochPerTransaction);

    /// <summary>The highest level of each feature.</summary>
    public static ImmutableSortedDictionary<string, short> Highest => Levels.Add(Groups, 1).Add(Shares, 2);

    /// <summary>The levels that a cluster has.</summary>
    public static ImmutableSortedDictionary<string, short> Of(ClusterImage image) => image.Features.SetItem(Groups, 1).SetItem(Shares, 2);

    public static short LowestOf(string feature) => feature switch { MetadataVersions.Feature => MetadataVersions.Oldest, Groups or Shares => 0, _ => Levels[feature] };
}
