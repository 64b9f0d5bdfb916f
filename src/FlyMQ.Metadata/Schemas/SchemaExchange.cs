using System.Collections.Immutable;
using FlyMQ.Metadata.Encoding;

namespace FlyMQ.Metadata.Schemas;

/// <summary>What a mirror asks the registry of a FlyMQ, in a tagged field of Metadata. A field is only ever appended.</summary>
/// <param name="Asker">The id of its cluster. Subjects that follow that cluster are not told back.</param>
/// <param name="Ids">Those whose schemas it lacks.</param>
public sealed record SchemaQuestion(string Asker, bool WantsIndex, ImmutableArray<int> Ids)
{
    /// <exception cref="MetadataFormatException">The bytes are no question.</exception>
    public static SchemaQuestion Of(ReadOnlySpan<byte> bytes)
    {
        var reader = new MetadataReader(bytes);
        return new(reader.Text(), reader.Bool(), reader.Ints());
    }

    public byte[] ToBytes()
    {
        var writer = new MetadataWriter();
        writer.Text(Asker);
        writer.Bool(WantsIndex);
        writer.Ints(Ids.AsSpan());
        return writer.Written.ToArray();
    }
}

/// <summary>The answer to a <see cref="SchemaQuestion"/>.</summary>
/// <param name="Mark">Changes with the registry, and is the same on all nodes.</param>
/// <param name="IsCurrent">False if the node has not reached its quorum.</param>
public sealed record SchemaAnswer(Guid Mark, bool IsCurrent)
{
    public long NextId { get; init; }

    /// <summary>The number of subjects that the asker may not see.</summary>
    public int Hidden { get; init; }

    /// <summary>With <see cref="FollowedSubjects.Global"/> for the global settings.</summary>
    public ImmutableArray<KeyValuePair<string, SubjectImage>> Subjects { get; init; } = [];

    /// <summary>The ids of schemas that were deleted permanently.</summary>
    public ImmutableArray<int> Retired { get; init; } = [];

    /// <summary>Those of the ids in <see cref="Subjects"/>.</summary>
    public ImmutableArray<KeyValuePair<int, Guid>> Fingerprints { get; init; } = [];

    /// <summary>The first of those that were asked for.</summary>
    public ImmutableArray<KeyValuePair<int, StoredSchema>> Schemas { get; init; } = [];

    /// <exception cref="MetadataFormatException">The bytes are no answer.</exception>
    public static SchemaAnswer Of(ReadOnlySpan<byte> bytes)
    {
        var reader = new MetadataReader(bytes);
        return new(reader.Uuid(), reader.Bool())
        {
            NextId = reader.Int(),
            Hidden = reader.Int32(),
            Subjects = reader.List(static (ref MetadataReader r) => KeyValuePair.Create(r.Text(), ReadSubject(ref r))),
            Retired = reader.Ints(),
            Fingerprints = reader.List(static (ref MetadataReader r) => KeyValuePair.Create(r.Int32(), r.Uuid())),
            Schemas = reader.List(
                static (ref MetadataReader r) => KeyValuePair.Create(r.Int32(), r.Struct(SchemaCodec.ReadSchema))
            ),
        };
    }

    public byte[] ToBytes()
    {
        var writer = new MetadataWriter();
        writer.Uuid(Mark);
        writer.Bool(IsCurrent);
        writer.Int(NextId);
        writer.Int(Hidden);
        writer.List(Subjects, static (w, subject) =>
        {
            w.Text(subject.Key);
            w.Map(subject.Value.Settings);
            w.List([.. subject.Value.Versions.Values], SchemaCodec.Write);
        });
        writer.Ints(Retired.AsSpan());
        writer.List(Fingerprints, static (w, schema) =>
        {
            w.Int(schema.Key);
            w.Uuid(schema.Value);
        });
        writer.List(Schemas, static (w, schema) =>
        {
            w.Int(schema.Key);
            w.Struct(schema.Value, SchemaCodec.Write);
        });
        return writer.Written.ToArray();
    }

    private static SubjectImage ReadSubject(ref MetadataReader reader) =>
        new()
        {
            Settings = reader.Map(),
            Versions = reader
                .List(SchemaCodec.ReadVersion)
                .DistinctBy(version => version.Number)
                .ToImmutableSortedDictionary(version => version.Number, version => version),
        };
}
