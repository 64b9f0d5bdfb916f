using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

/// <summary>Makes the first image of a new cluster from another cluster's catalog. Pure.</summary>
/// <param name="ClusterId">A new one, so that the cluster has a folder of its own in the bucket.</param>
/// <param name="Nodes">The voters. They get all replicas.</param>
/// <param name="Seed">The one on which the restore runs. It alone has the logs of the brokers' own topics.</param>
public sealed record RestoredImage(Guid ClusterId, ImmutableArray<byte> Secret, ImmutableArray<int> Nodes, int Seed)
{
    /// <summary>The seed's. Topics keep the values that they would inherit differently from it.</summary>
    public ConfigResolver Configs { get; init; } = new(Seed, ClusterImage.NoConfigs);

    /// <param name="catalog">Has no users.</param>
    /// <param name="root">The beginning of that cluster's keys.</param>
    public ClusterImage From(ClusterImage catalog, string root, IEnumerable<UserImage> users)
    {
        var edit = new ImageEdit(
            catalog with
            {
                Version = catalog.Version + 1,
                ClusterId = ClusterId,
                Secret = Secret,
                // The new cluster has no node of an earlier release, and its topics need their holds.
                Features = catalog.Features.SetItem(MetadataVersions.Feature, MetadataVersions.Latest),
                Brokers = catalog.Brokers.Clear(),
                AuditHeads = catalog.AuditHeads.Clear(),
                Deleted = DeletedTopics.None,
                Tiers = new TierImage(),
            }
        );
        RecoverCluster.SkipLostIds(edit);
        foreach (var user in users)
        {
            edit.Put(user);
        }

        // They were meant for other machines, and may cordon a node.
        foreach (
            var node in catalog.Configs.Keys.Where(key => key is { Type: ConfigResourceType.Broker, Name: not "" })
        )
        {
            edit.SetConfigs(node, ClusterImage.NoConfigs);
        }

        var placed = 0;
        foreach (var topic in catalog.Topics.Values.OrderBy(topic => topic.Name, StringComparer.Ordinal))
        {
            var source = new TierSource(root, topic.Id);
            var configs = topic.IsInternal
                ? topic.Configs
                : InheritedConfigs.ForRestore(catalog, topic, Configs, edit.Image);
            edit.Put(
                topic with
                {
                    Partitions = [.. topic.Partitions.Select(former => Place(former, placed++, topic.IsInternal))],
                    Pointers =
                    [
                        .. topic.Pointers.Select(pointer =>
                            RetentionHold.On(pointer.RestoredFrom(source, edit.Image.Version), edit.Image)
                        ),
                    ],
                    Configs = topic.Pointers.IsEmpty ? configs : TieringConfigs.OfRestored(configs),
                }
            );
        }

        return edit.Image;
    }

    // With one replica in sync, the others join as any empty follower does, in whatever order the nodes start.
    private PartitionImage Place(PartitionImage former, int turn, bool isInternal)
    {
        var count = isInternal ? Nodes.Length : Math.Min(former.Target.Length, Nodes.Length);
        ImmutableArray<int> replicas = [.. Enumerable.Range(turn, count).Select(place => Nodes[place % Nodes.Length])];
        var first = isInternal ? Seed : replicas[0];
        var fresh = new PartitionImage(PartitionImage.NoLeader, new LeaderEpoch(0), 0, replicas, Isr: [first]);
        return fresh.After(former) with { Incomplete = replicas.Remove(first) };
    }
}
