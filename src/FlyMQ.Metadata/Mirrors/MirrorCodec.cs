using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>The structures of mirrors in commands and images. A field is only ever appended.</summary>
internal static class MirrorCodec
{
    public static void Write(MetadataWriter writer, MirrorSettings settings)
    {
        writer.Text(settings.Bootstrap);
        writer.Bytes(settings.SealedConnection.AsSpan());
        writer.Text(settings.TopicPattern);
        writer.Text(settings.GroupPattern);
        writer.Bool(settings.CopiesAcls);
        writer.Bool(settings.CopiesQuotas);
        writer.Bool(settings.IsPaused);
        writer.Int(settings.ThrottleBytesPerSecond);
        if (settings.CopiesSchemas || settings.CopiesUsers)
        {
            writer.Bool(settings.CopiesSchemas);
            writer.Text(settings.RegistryUrl);
            writer.Bytes(settings.SealedRegistry.AsSpan());
        }

        if (settings.CopiesUsers)
        {
            writer.Bool(true);
        }
    }

    public static MirrorSettings ReadSettings(ref MetadataReader reader) =>
        new(reader.Text(), reader.Bytes(), reader.Text())
        {
            GroupPattern = reader.TextOrNull(),
            CopiesAcls = reader.Bool(),
            CopiesQuotas = reader.Bool(),
            IsPaused = reader.Bool(),
            ThrottleBytesPerSecond = reader.Int(),
            CopiesSchemas = reader.Bool(),
            RegistryUrl = reader.TextOrNull(),
            SealedRegistry = reader.Bytes(),
            CopiesUsers = reader.Bool(),
        };

    public static void Write(MetadataWriter writer, MirrorImage mirror)
    {
        writer.Uuid(mirror.Id);
        writer.Text(mirror.Name);
        writer.Text(mirror.SourceClusterId);
        writer.Struct(mirror.Settings, Write);
        writer.Int(mirror.Revision);
        writer.Bool(mirror.IsPromoted);
        WriteIds(writer, mirror.TopicIds);
        writer.List(mirror.Ended, static (w, ended) =>
        {
            w.Text(ended.Key);
            w.Int((int)ended.Value);
        });
        var hasAccess = !mirror.Access.IsEmpty || mirror.SourceMark is not null;
        if (!mirror.Acls.IsEmpty || !mirror.Promoted.IsEmpty || !mirror.Subjects.IsEmpty || hasAccess)
        {
            writer.List(mirror.Acls, Structures.Acl);
        }

        if (!mirror.Promoted.IsEmpty || !mirror.Subjects.IsEmpty || hasAccess)
        {
            writer.List(mirror.Promoted, PromotedTopic.Write);
        }

        if (!mirror.Subjects.IsEmpty || hasAccess)
        {
            writer.List(mirror.Subjects, static (w, name) => w.Text(name));
        }

        if (hasAccess)
        {
            writer.Struct(mirror.Access, MirroredAccess.Write);
        }

        if (mirror.SourceMark is { } mark)
        {
            writer.Struct(mark, HistoryMark.Write);
        }
    }

    public static MirrorImage ReadMirror(ref MetadataReader reader) =>
        new(reader.Uuid(), reader.Text(), reader.Text(), reader.Struct(ReadSettings))
        {
            Revision = reader.Int(),
            IsPromoted = reader.Bool(),
            TopicIds = [.. ReadIds(ref reader)],
            Ended = reader
                .List(static (ref MetadataReader r) => KeyValuePair.Create(r.Text(), (MirrorEnd)r.Int32()))
                .ToImmutableSortedDictionary(StringComparer.Ordinal),
            Acls = [.. reader.List(Structures.ReadAcl)],
            Promoted = reader.List(PromotedTopic.Read).ToImmutableSortedDictionary(StringComparer.Ordinal),
            Subjects = reader
                .List(static (ref MetadataReader r) => r.Text())
                .ToImmutableSortedSet(StringComparer.Ordinal),
            Access = reader.AtEnd ? MirroredAccess.None : reader.Struct(MirroredAccess.Read),
            SourceMark = reader.AtEnd ? null : reader.Struct(HistoryMark.Read),
        };

    public static void Write(MetadataWriter writer, MirroredTopic topic)
    {
        writer.Text(topic.Mirror);
        writer.Uuid(topic.SourceTopicId);
        writer.Int(topic.SinceMs);
        writer.Bool(topic.IsPromoting);
        writer.List(topic.Partitions, static (w, partition) =>
        {
            w.Int(partition.Key);
            Write(w, partition.Value);
        });
        if (topic.Savepoint is { } savepoint)
        {
            writer.Struct(savepoint, MirrorSavepoint.Write);
        }
    }

    public static MirroredTopic ReadTopic(ref MetadataReader reader) =>
        new(reader.Text(), reader.Uuid(), reader.Int())
        {
            IsPromoting = reader.Bool(),
            Partitions = reader
                .List(static (ref MetadataReader r) => KeyValuePair.Create(r.Int32(), ReadPartition(ref r)))
                .ToImmutableSortedDictionary(),
            Savepoint = reader.AtEnd ? null : reader.Struct(MirrorSavepoint.Read),
        };

    public static void Write(MetadataWriter writer, MirroredPartition partition)
    {
        writer.Int((int)(partition.Stop?.Kind ?? 0));
        writer.Text(partition.Stop?.Text);
        writer.Text(partition.Warning);
        writer.Bool(partition.IsPromoted);
        if (partition.SourceEpoch is { } epoch)
        {
            writer.Int(epoch);
        }
    }

    public static MirroredPartition ReadPartition(ref MetadataReader reader)
    {
        var (kind, text) = ((MirrorStopKind)reader.Int32(), reader.TextOrNull());
        return new MirroredPartition
        {
            Stop = text is null ? null : new MirrorStop(kind, text),
            Warning = reader.TextOrNull(),
            IsPromoted = reader.Bool(),
            SourceEpoch = reader.AtEnd ? null : reader.Int32(),
        };
    }

    public static void WriteIds(MetadataWriter writer, IReadOnlyCollection<Guid> ids) =>
        writer.List(ids, static (w, id) => w.Uuid(id));

    public static ImmutableArray<Guid> ReadIds(ref MetadataReader reader) =>
        reader.List(static (ref MetadataReader r) => r.Uuid());
}
