using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Schemas;

/// <summary>The numbers are stored.</summary>
public enum SchemaStepKind
{
    /// <summary>The subject is the mirror's, and gets the settings.</summary>
    Follow = 1,

    /// <summary>The subject is this cluster's own again.</summary>
    Release = 2,

    /// <summary>Adds a version, or changes whether it is soft-deleted.</summary>
    Put = 3,

    /// <summary>Deletes a version permanently.</summary>
    Remove = 4,
}

/// <summary>One change of the registry by a mirror.</summary>
/// <param name="Subject">May be <see cref="FollowedSubjects.Global"/>.</param>
public sealed record SchemaStep(SchemaStepKind Kind, string Subject, SchemaVersion? Version = null)
{
    /// <summary>That of a version which is added.</summary>
    public StoredSchema? Schema { get; init; }

    public ImmutableSortedDictionary<string, string> Settings { get; init; } = ClusterImage.NoConfigs;

    /// <summary>The image's version before the source was read. A subject that has changed since may know better.</summary>
    public long Seen { get; init; }

    public static void Write(MetadataWriter writer, SchemaStep step)
    {
        writer.Int((int)step.Kind);
        writer.Text(step.Subject);
        writer.Int(step.Seen);
        writer.Map(step.Settings);
        if (step.Version is { } version)
        {
            writer.Struct(version, SchemaCodec.Write);
        }

        if (step.Schema is { } schema)
        {
            writer.Struct(schema, SchemaCodec.Write);
        }
    }

    public static SchemaStep Read(ref MetadataReader reader) =>
        new((SchemaStepKind)reader.Int32(), reader.Text())
        {
            Seen = reader.Int(),
            Settings = reader.Map(),
            Version = reader.AtEnd ? null : reader.Struct(SchemaCodec.ReadVersion),
            Schema = reader.AtEnd ? null : reader.Struct(SchemaCodec.ReadSchema),
        };

    /// <returns>Null if the step would replace a schema, or leave a reference without its target.</returns>
    public SchemaImage? TryOn(SchemaImage image, long revision) =>
        Kind switch
        {
            SchemaStepKind.Follow => image.WithSettings(
                Subject == FollowedSubjects.Global ? null : Subject,
                Settings,
                revision
            ),
            SchemaStepKind.Put => TryPut(image, Version!, revision),
            SchemaStepKind.Remove => image.VersionOrNull(new(Subject, Version!.Number))?.Id == Version.Id
            && image.ObstacleToDeleting(Subject, [Version.Number], isPermanent: true) is null
                ? image.Without(new(Subject, Version.Number), revision)
                : null,
            _ => image,
        };

    private SchemaImage? TryPut(SchemaImage image, SchemaVersion version, long revision)
    {
        var known = image.VersionOrNull(new(Subject, version.Number));
        if (known is not null || Schema is null)
        {
            return known?.Id == version.Id ? image.With(Subject, version, revision) : null;
        }

        if (image.Schemas.TryGetValue(version.Id, out var stored))
        {
            return stored.Fingerprint == Schema.Fingerprint ? image.With(Subject, version, revision) : null;
        }

        var fits = Schema.References.All(reference =>
            image.VersionOrNull(reference.Target) is { } target
            && image.Schemas[target.Id].Fingerprint == reference.Fingerprint
        );
        // The source's ids do not move this registry's counter, or both would give the same next.
        return fits && !image.IsGuidTaken(Schema)
            ? (image.With(version.Id, Schema) with { NextId = image.NextId }).With(Subject, version, revision)
            : null;
    }
}
