using System.Collections.Immutable;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Protocol;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

/// <summary>The pointer that a partition has after an adoption.</summary>
/// <param name="LeaderEpoch">The epoch in which its logs were compared with the bucket.</param>
/// <param name="Pointer">It names the hold under which that was done. A reset needs that hold to last.</param>
/// <param name="ResetEpoch">The epoch in which all replicas begin again at the tiered end. None if they keep their logs.</param>
public sealed record AdoptedPointer(
    TopicIdPartition Id,
    LeaderEpoch LeaderEpoch,
    TierPointer Pointer,
    LeaderEpoch ResetEpoch
);

/// <summary>
/// Makes a stranger's catalog the cluster's own, so that tiering goes on. It happens whole or not at all.
/// </summary>
/// <param name="Others">The strangers' catalogs of the same version.</param>
/// <param name="Trash">The catalog's tiered topics that the cluster lacks.</param>
public sealed record AdoptCatalog(
    Guid Id,
    ObjectId Catalog,
    ImmutableArray<ObjectId> Others,
    ImmutableArray<AdoptedPointer> Pointers,
    ImmutableArray<TrashedTopic> Trash
) : MetadataCommand(Id)
{
    /// <summary>The stranger may have gone on after its catalog. If it still runs, it has to find the next one newer than its own.</summary>
    private const long VersionGap = 1_000_000;

    public override CommandType Type => CommandType.AdoptCatalog;

    // Disks fill up while tiering is stopped.
    public override bool IsVital => true;

    internal override void Write(MetadataWriter writer)
    {
        TierCodec.Write(writer, Catalog);
        writer.List(Others, TierCodec.Write);
        writer.List(Pointers, static (w, adopted) =>
        {
            w.Uuid(adopted.Id.TopicId);
            w.Int(adopted.Id.Partition);
            w.Int(adopted.LeaderEpoch.Value);
            w.Struct(adopted.Pointer, TierCodec.Write);
            w.Int(adopted.ResetEpoch.Value);
        });
        writer.List(Trash, TierCodec.Write);
    }

    internal static AdoptCatalog Read(Guid id, ref MetadataReader reader) =>
        new(
            id,
            TierCodec.ReadId(ref reader),
            reader.List(TierCodec.ReadId),
            reader.List(
                static (ref MetadataReader r) =>
                    new AdoptedPointer(
                        new(r.Uuid(), r.Int32()),
                        new(r.Int32()),
                        r.Struct(TierCodec.ReadPointer),
                        new(r.Int32())
                    )
            ),
            reader.List(TierCodec.ReadTrashed)
        );

    internal override CommandResult Apply(ImageEdit edit)
    {
        if (edit.Image.Tiers is not { Stranger: { } stranger } tiers || !Fits(edit.Image, tiers, stranger))
        {
            return new CommandResult(
                ErrorCode.InvalidUpdateVersion,
                "The cluster or its bucket has changed since the plan was made. Try again."
            );
        }

        var trash = tiers.Trash;
        foreach (var entry in Trash)
        {
            if (!trash.Without(entry.Topic.Id).Accepts(entry, Limits))
            {
                return new CommandResult(
                    ErrorCode.PolicyViolation,
                    $"The trash cannot take the catalog's topic {entry.Topic.Name}. Give up deleted topics with flymq-cli tiering purge."
                );
            }

            trash = trash.With(entry);
        }

        // Objects, catalogs and the fence are ordered by versions, so both histories have to lie in the past.
        edit.SkipToVersion(Math.Max(edit.Image.Version, Catalog.Version) + VersionGap);
        RecoverCluster.SkipLostIds(edit);
        var byTopic = Pointers.ToLookup(adopted => adopted.Id.TopicId);
        foreach (var topic in edit.Image.TopicsById.Values.Where(topic => !topic.Pointers.IsEmpty))
        {
            edit.Put(Changed(topic, byTopic[topic.Id], edit.Image.Version));
        }

        ObjectId[] former = tiers.Catalog is { } own ? [own] : [];
        edit.SetTiers(
            tiers with
            {
                Fence = edit.Image.Version,
                Catalog = Catalog,
                Reserved = [.. tiers.Reserved, .. former, .. Others],
                Stranger = null,
                HeldAt = 0,
                Trash = trash,
            }
        );
        return CommandResult.Ok;
    }

    private static TopicImage Changed(TopicImage topic, IEnumerable<AdoptedPointer> adopted, long version)
    {
        var (pointers, partitions) = (topic.Pointers.ToBuilder(), topic.Partitions.ToBuilder());
        foreach (var ((_, index), _, pointer, resetEpoch) in adopted)
        {
            var resets = resetEpoch != LeaderEpoch.None;
            pointers[index] = pointer with { ResetEpoch = resets ? resetEpoch : pointers[index].ResetEpoch };
            if (resets)
            {
                // Both clusters have given out the same producer ids, and a new batch would pass for a duplicate.
                pointers[index] = pointers[index] with { Since = version };

                // The followers are emptied too, and an empty replica must not be in sync.
                var state = partitions[index];
                partitions[index] = state with
                {
                    LeaderEpoch = resetEpoch,
                    PartitionEpoch = state.PartitionEpoch + 1,
                    Isr = [state.Leader],
                    Eligible = [],
                    Unverified = [],
                    Incomplete = state.Replicas.Remove(state.Leader),
                };
            }
        }

        // Replicas then keep their files until the next catalog.
        return topic with
        {
            Pointers =
            [
                .. pointers.Select(pointer => pointer with { AdoptedAt = version, Revision = version, HeldAt = 0 }),
            ],
            Partitions = partitions.MoveToImmutable(),
        };
    }

    private bool Fits(ClusterImage image, TierImage tiers, ObjectId stranger) =>
        stranger.Version <= Catalog.Version
        && tiers.IsStranger(Catalog)
        && Trash.All(entry => image.TopicOrNull(entry.Topic.Id) is null)
        && Pointers.All(adopted =>
            image.TopicOrNull(adopted.Id.TopicId)?.PointerOrNull(adopted.Id.Partition) is { } own
            && (adopted.ResetEpoch == LeaderEpoch.None || (own.HeldAt != 0 && own.HeldAt == adopted.Pointer.HeldAt))
            && image.PartitionOrNull(adopted.Id)!.LeaderEpoch == adopted.LeaderEpoch
        );
}
