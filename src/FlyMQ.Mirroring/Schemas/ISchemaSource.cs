using FlyMQ.Admin.Contracts;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Mirroring.Source;

namespace FlyMQ.Mirroring.Schemas;

/// <summary>The registry of a mirror's source. It has one owner, and throws like <see cref="SourceCluster"/>.</summary>
public interface ISchemaSource : IDisposable
{
    /// <summary>A text that changes when the registry gives an id. Null if only reading all of it tells.</summary>
    Task<string?> MarkAsync(CancellationToken cancellation);

    /// <param name="here">Schemas that it has need not be read again.</param>
    /// <returns>Null if a broker tells no schemas, because it is Kafka or an earlier FlyMQ.</returns>
    Task<SchemaListing?> ReadAsync(SchemaImage here, CancellationToken cancellation);
}

/// <summary>What a source's registry has.</summary>
/// <param name="Mark">Of a moment before it was read.</param>
/// <param name="Subjects">With <see cref="FollowedSubjects.Global"/>, unless the global settings follow this cluster.</param>
/// <param name="Schemas">Those of all versions.</param>
/// <param name="Retired">Ids that are known to be deleted permanently.</param>
public sealed record SchemaListing(
    string? Mark,
    long NextId,
    IReadOnlyDictionary<string, SubjectImage> Subjects,
    IReadOnlyDictionary<int, StoredSchema> Schemas,
    IReadOnlySet<int> Retired
)
{
    /// <summary>The number of subjects that the mirror's user may not see.</summary>
    public int Hidden { get; init; }

    /// <summary>Versions that this registry cannot hold.</summary>
    public IReadOnlyList<MirrorFinding> Problems { get; init; } = [];

    /// <summary>Settings that this registry lacks.</summary>
    public IReadOnlyList<MirrorFinding> Notes { get; init; } = [];
}
