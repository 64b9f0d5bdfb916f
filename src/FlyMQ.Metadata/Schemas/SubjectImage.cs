using System.Collections.Immutable;

namespace FlyMQ.Metadata.Schemas;

/// <summary>The versions and the own settings of one subject. A subject with neither is not kept.</summary>
public sealed record SubjectImage
{
    public static readonly SubjectImage Empty = new();

    /// <summary>By their numbers, the soft-deleted ones too.</summary>
    public ImmutableSortedDictionary<int, SchemaVersion> Versions { get; init; } =
        ImmutableSortedDictionary<int, SchemaVersion>.Empty;

    public ImmutableSortedDictionary<string, string> Settings { get; init; } = ClusterImage.NoConfigs;

    /// <summary>The <see cref="ClusterImage.Version"/> of its last change; 0 for a subject that is not kept.</summary>
    public long Revision { get; init; }

    public bool IsEmpty => Versions.IsEmpty && Settings.IsEmpty;

    /// <summary>The versions that are not soft-deleted, the oldest first.</summary>
    public IEnumerable<SchemaVersion> Live => Versions.Values.Where(version => !version.IsDeleted);
}

/// <param name="IsDeleted">It is soft-deleted: its id stays readable, and its number taken.</param>
public sealed record SchemaVersion(int Number, int Id, bool IsDeleted);
