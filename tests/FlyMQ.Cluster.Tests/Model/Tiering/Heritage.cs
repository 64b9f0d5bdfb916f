using System.Collections.Immutable;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Tiering.Formats;

namespace FlyMQ.Cluster.Tests.Model.Tiering;

/// <summary>What a lost cluster has left in the bucket, and the restore by which a new one gets it.</summary>
/// <param name="Objects">By their keys in the lost cluster.</param>
/// <param name="Ledgers">They end where the catalog's pointers do.</param>
/// <param name="IsWhole">The cluster begins as the catalog's. Otherwise it forms, and then restores the topic.</param>
internal sealed record Heritage(
    ClusterImage Catalog,
    IReadOnlyDictionary<string, byte[]> Objects,
    Ledger[] Ledgers,
    bool IsWhole
)
{
    /// <summary>Simulated clusters have no id, so the lost one's folder gets another prefix.</summary>
    public static readonly ObjectKeys Keys = new("lost", Guid.Empty);

    /// <summary>Called before the nodes start.</summary>
    public void Prepare(SimulatedCluster heir)
    {
        foreach (var (key, bytes) in Objects)
        {
            heir.Tiers!.Bucket.Objects[Keys.Root + key[heir.Tiers.Keys.Root.Length..]] = bytes;
        }

        if (IsWhole)
        {
            heir.Quorum.GoBackTo(new RestoredImage(Guid.Empty, [], [1, 2, 3], Seed: 1).From(Catalog, Keys.Root, []));
            heir.Quorum.HasGoneBack = false;
        }
    }

    /// <summary>Called once the nodes serve.</summary>
    public void Restore(SimulatedCluster heir)
    {
        if (IsWhole)
        {
            return;
        }

        var (world, source) = (heir.World, Catalog.TopicOrNull(SimulatedCluster.TopicId)!);
        var topic = new NewTopic(
            world.NewId(),
            source.Name,
            IsInternal: false,
            [.. Ledgers.Select(ledger => ledger.Partition == 0 ? [1, 2, 3] : ImmutableArray.Create(2, 3, 1))],
            source.Configs
        );
        var command = new RestoreTopic(world.NewId(), topic, new TierSource(Keys.Root, source.Id))
        {
            Foreign = source,
            ForeignVersion = Catalog.Version,
            Limits = ImageLimits.Plenty,
        };
        // The state machine chooses the id, and the checks of the commit need it.
        heir.OwnTopicId = MetadataStateMachine.Apply(heir.Quorum.Image, command).Result.Items[0].TopicId;
        Assert.True(heir.Quorum.Commit(command).IsOk);
    }
}
