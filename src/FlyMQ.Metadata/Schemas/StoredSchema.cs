using System.Collections.Immutable;

namespace FlyMQ.Metadata.Schemas;

/// <summary>One schema of the registry. The metadata never looks into its text, so no parser runs in the state machine or at a start.</summary>
public sealed record StoredSchema
{
    // Every release has to count alike. They stand for the objects and for the entries in the image's tables.
    private const int Overhead = 400,
        ReferenceOverhead = 150;

    /// <summary>The format's number in FlyMQ.Schemas.</summary>
    public required byte Format { get; init; }

    /// <summary>The id by which a record's header can name it.</summary>
    public required Guid Guid { get; init; }

    /// <summary>A hash of all that makes it this schema, also of what it refers to.</summary>
    public required Guid Fingerprint { get; init; }

    /// <summary>The fingerprint that it would have if it were normalised.</summary>
    public required Guid NormalFingerprint { get; init; }

    /// <summary>The length of the text in UTF-8.</summary>
    public required int TextBytes { get; init; }

    /// <summary>The text in UTF-8, compressed in the format of zlib (RFC 1950).</summary>
    public required ImmutableArray<byte> Compressed { get; init; }

    public ImmutableArray<StoredReference> References { get; init; } = [];

    /// <summary>A JSON object that the registry keeps for its clients; null if there is none.</summary>
    public string? Metadata { get; init; }

    /// <inheritdoc cref="Metadata"/>
    public string? RuleSet { get; init; }

    /// <summary>The memory that it takes, about. That is more than its bytes in a snapshot.</summary>
    public long Bytes =>
        Overhead
        + Compressed.Length
        + SchemaImage.BytesOf(Metadata)
        + SchemaImage.BytesOf(RuleSet)
        + References.Sum(reference =>
            ReferenceOverhead + SchemaImage.BytesOf(reference.Name) + SchemaImage.BytesOf(reference.Target.Subject)
        );
}

/// <param name="Name">What the referring text calls it.</param>
/// <param name="Fingerprint">That of the schema in <paramref name="Target"/>.</param>
public sealed record StoredReference(string Name, SubjectVersion Target, Guid Fingerprint);

/// <summary>One version of one subject. They are ordered by subject, and then by version.</summary>
public readonly record struct SubjectVersion(string Subject, int Version) : IComparable<SubjectVersion>
{
    public int CompareTo(SubjectVersion other) =>
        string.CompareOrdinal(Subject, other.Subject) is var order and not 0 ? order : Version.CompareTo(other.Version);
}
