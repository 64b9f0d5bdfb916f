using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Tiers;

/// <summary>The structures of tiering in commands and images. A field is only ever appended.</summary>
public static class TierCodec
{
    public static void Write(MetadataWriter writer, ObjectId id)
    {
        writer.Int(id.Version);
        writer.Uuid(id.Random);
    }

    public static ObjectId ReadId(ref MetadataReader reader) => new(reader.Int(), reader.Uuid());

    public static void Write(MetadataWriter writer, ManifestLink? link) => writer.Struct(link, static (w, manifest) =>
        {
            if (manifest is not null)
            {
                Write(w, manifest.Id);
                w.Int(manifest.Bytes);
                w.Int(manifest.End.Value);
                w.Int(manifest.EndEpoch.Value);
                w.Int(manifest.CleanedBelow.Value);
                w.Int(manifest.Rewrites);
            }
        });

    public static ManifestLink? ReadManifestOrNull(ref MetadataReader reader) =>
        reader.Struct(
            static (ref MetadataReader r) =>
                r.AtEnd
                    ? null
                    : new ManifestLink(ReadId(ref r), r.Int32(), new(r.Int()), new(r.Int32()))
                    {
                        CleanedBelow = new(r.Int()),
                        Rewrites = r.Int(),
                    }
        );

    public static void Write(MetadataWriter writer, TierPointer pointer)
    {
        writer.Int(pointer.Since);
        writer.Int(pointer.Revision);
        writer.Int(pointer.Start.Value);
        writer.Int(pointer.Bytes);
        Write(writer, pointer.Manifest);
        writer.Int(pointer.ResetEpoch.Value);
        var hasBackup = pointer.Backup != default || pointer.RestoredEnd != Offset.Zero;
        var hasLaterFields = pointer.Hold is not null || hasBackup;
        if (!pointer.Sources.IsEmpty || pointer.AdoptedAt != 0 || pointer.HeldAt != 0 || hasLaterFields)
        {
            writer.List(pointer.Sources, Write);
            writer.Int(pointer.AdoptedAt);
        }

        if (pointer.HeldAt != 0 || hasLaterFields)
        {
            writer.Int(pointer.HeldAt);
        }

        if (hasLaterFields)
        {
            writer.Int(pointer.Hold?.End.Value ?? 0);
            writer.Int(pointer.Hold?.Records ?? 0);
        }

        if (hasBackup)
        {
            writer.Int(pointer.Backup.AskedAt);
            writer.Int(pointer.Backup.DoneFor);
            writer.Int((int)pointer.Backup.Holdup);
            writer.Int(pointer.Backup.ClosedAt);
        }

        if (pointer.RestoredEnd != Offset.Zero)
        {
            writer.Int(pointer.RestoredEnd.Value);
        }
    }

    public static TierPointer ReadPointer(ref MetadataReader reader) =>
        new(reader.Int(), reader.Int())
        {
            Start = new(reader.Int()),
            Bytes = reader.Int(),
            Manifest = ReadManifestOrNull(ref reader),
            ResetEpoch = new(reader.Int32()),
            Sources = reader.AtEnd ? [] : reader.List(ReadSource),
            AdoptedAt = reader.Int(),
            HeldAt = reader.Int(),
            Hold = new RetentionHold(new(reader.Int()), reader.Int()) is { End.Value: > 0 } hold ? hold : null,
            Backup = new(reader.Int(), reader.Int(), (BackupHoldup)reader.Int32()) { ClosedAt = reader.Int() },
            RestoredEnd = new(reader.Int()),
        };

    public static void Write(MetadataWriter writer, TierSource source)
    {
        writer.Text(source.Root);
        writer.Uuid(source.TopicId);
    }

    public static TierSource ReadSource(ref MetadataReader reader) => new(reader.Text(), reader.Uuid());

    public static void Write(MetadataWriter writer, TrashedTopic entry)
    {
        writer.Struct(entry.Topic, Structures.Topic);
        writer.Int(entry.DeletedAtMs);
        if (entry.Inherited is { } inherited)
        {
            writer.Map(inherited);
        }
    }

    public static TrashedTopic ReadTrashed(ref MetadataReader reader) =>
        new(reader.Struct(Structures.ReadTopic), reader.Int()) { Inherited = ReadInheritedOrNull(ref reader) };

    public static void Write(MetadataWriter writer, TierImage tiers)
    {
        writer.Int(tiers.Fence);
        Write(writer, tiers.Catalog ?? default);
        writer.List(tiers.Reserved, Write);
        Write(writer, tiers.Stranger ?? default);
        writer.List([.. tiers.Trash.Topics], Write);
        writer.Int(tiers.CatalogAtMs);
        var hasLaterFields =
            tiers.KeptFrom != 0
            || !tiers.GivenUp.IsEmpty
            || tiers.Inherited is not null
            || tiers.BackupAt != 0
            || !tiers.Losses.IsEmpty;
        if (tiers.HeldAt != 0 || hasLaterFields)
        {
            writer.Int(tiers.HeldAt);
        }

        if (hasLaterFields)
        {
            writer.Int(tiers.KeptFrom);
            writer.List(tiers.GivenUp, static (w, topic) =>
            {
                w.Uuid(topic.Id);
                w.Int(topic.Version);
            });
        }

        if (tiers.Inherited is not null || tiers.BackupAt != 0 || !tiers.Losses.IsEmpty)
        {
            writer.Map(tiers.Inherited ?? ClusterImage.NoConfigs);
        }

        if (tiers.BackupAt != 0 || !tiers.Losses.IsEmpty)
        {
            writer.Int(tiers.BackupAt);
        }

        if (!tiers.Losses.IsEmpty)
        {
            writer.List([.. tiers.Losses.Values.OrderBy(loss => (loss.Id.TopicId, loss.Id.Partition))], TierLoss.Write);
        }
    }

    public static TierImage ReadImage(ref MetadataReader reader) =>
        new()
        {
            Fence = reader.Int(),
            Catalog = ReadIdOrNull(ref reader),
            Reserved = reader.List(ReadId),
            Stranger = ReadIdOrNull(ref reader),
            Trash = reader.List(ReadTrashed).Aggregate(TopicTrash.Empty, static (trash, entry) => trash.With(entry)),
            CatalogAtMs = reader.Int(),
            HeldAt = reader.Int(),
            KeptFrom = reader.Int(),
            GivenUp = reader.List(static (ref MetadataReader r) => new GivenUpTopic(r.Uuid(), r.Int())),
            Inherited = ReadInheritedOrNull(ref reader),
            BackupAt = reader.Int(),
            Losses = reader.AtEnd
                ? ImmutableDictionary<TopicIdPartition, TierLoss>.Empty
                : reader.List(TierLoss.Read).ToImmutableDictionary(loss => loss.Id),
        };

    private static ImmutableSortedDictionary<string, string>? ReadInheritedOrNull(ref MetadataReader reader) =>
        reader.Map() is { IsEmpty: false } values ? values : null;

    private static ObjectId? ReadIdOrNull(ref MetadataReader reader) =>
        ReadId(ref reader) is var id && id != default ? id : null;
}
