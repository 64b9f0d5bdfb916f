using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Schemas;

/// <summary>The registry's structures in the metadata log and its snapshots.</summary>
internal static class SchemaCodec
{
    public static void Write(MetadataWriter writer, SchemaImage image)
    {
        writer.Int(image.NextId);
        writer.Int(image.SettingsRevision);
        writer.Map(image.Settings);
        writer.List(image.Schemas, static (w, schema) =>
        {
            w.Int(schema.Key);
            w.Struct(schema.Value, Write);
        });
        writer.List(image.Subjects, static (w, subject) =>
        {
            w.Text(subject.Key);
            w.Int(subject.Value.Revision);
            w.Map(subject.Value.Settings);
            w.List([.. subject.Value.Versions.Values], Write);
        });
        if (!image.Retired.Fingerprints.IsEmpty)
        {
            writer.Int(image.Retired.Floor);
            writer.List(image.Retired.Fingerprints, static (w, retired) =>
            {
                w.Int(retired.Key);
                w.Uuid(retired.Value);
            });
        }
    }

    public static SchemaImage ReadImage(ref MetadataReader reader)
    {
        var (nextId, settingsRevision) = (reader.Int(), reader.Int());
        var image = SchemaImage.Empty.WithSettings(subject: null, reader.Map(), settingsRevision);
        foreach (var (id, schema) in reader.List(static (ref MetadataReader r) => (r.Int32(), r.Struct(ReadSchema))))
        {
            image = image.With(id, schema);
        }

        var subjects = reader.List(
            static (ref MetadataReader r) =>
                (Name: r.Text(), Revision: r.Int(), Settings: r.Map(), Versions: r.List(ReadVersion))
        );
        foreach (var (name, revision, settings, versions) in subjects)
        {
            image = versions.Aggregate(image.WithSettings(name, settings, revision), (all, version) =>
                all.With(name, version, revision)
            );
        }

        var floor = reader.Int32();
        var retired = reader.List(static (ref MetadataReader r) => KeyValuePair.Create(r.Int32(), r.Uuid()));
        return image with { NextId = nextId, Retired = new(retired.ToImmutableSortedDictionary(), floor) };
    }

    public static void Write(MetadataWriter writer, SchemaVersion version)
    {
        writer.Int(version.Number);
        writer.Int(version.Id);
        writer.Bool(version.IsDeleted);
    }

    public static SchemaVersion ReadVersion(ref MetadataReader reader) =>
        new(reader.Int32(), reader.Int32(), reader.Bool());

    public static void Write(MetadataWriter writer, StoredSchema schema)
    {
        writer.Byte(schema.Format);
        writer.Uuid(schema.Guid);
        writer.Uuid(schema.Fingerprint);
        writer.Uuid(schema.NormalFingerprint);
        writer.Int(schema.TextBytes);
        writer.Bytes(schema.Compressed.AsSpan());
        writer.List(schema.References, static (w, reference) =>
        {
            w.Text(reference.Name);
            w.Text(reference.Target.Subject);
            w.Int(reference.Target.Version);
            w.Uuid(reference.Fingerprint);
        });
        writer.Text(schema.Metadata);
        writer.Text(schema.RuleSet);
    }

    public static StoredSchema ReadSchema(ref MetadataReader reader) =>
        new()
        {
            Format = reader.Byte(),
            Guid = reader.Uuid(),
            Fingerprint = reader.Uuid(),
            NormalFingerprint = reader.Uuid(),
            TextBytes = reader.Int32(),
            Compressed = reader.Bytes(),
            References = reader.List(
                static (ref MetadataReader r) =>
                    new StoredReference(r.Text(), new SubjectVersion(r.Text(), r.Int32()), r.Uuid())
            ),
            Metadata = reader.TextOrNull(),
            RuleSet = reader.TextOrNull(),
        };
}
