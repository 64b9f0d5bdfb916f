using System.Collections.Immutable;
using FlyMQ.Records;

namespace FlyMQ.Metadata.Schemas;

/// <summary>
/// The state of the schema registry, as a part of <see cref="ClusterImage"/>. Immutable. A schema is kept for as long as
/// a version has it, and a version for as long as a schema refers to it.
/// </summary>
public sealed record SchemaImage
{
    /// <summary>The most that all schemas, subjects and settings may take on a node with plenty of memory.</summary>
    public const long PlentyBytes = 32L << 20;

    // Every release has to count alike.
    private const int SubjectOverhead = 200,
        VersionOverhead = 150,
        SettingOverhead = 100;

    public static readonly SchemaImage Empty = new();

    /// <summary>The id after the last that was given here, and past <see cref="int.MaxValue"/> when all are. A mirror may bring higher ones.</summary>
    public long NextId { get; init; } = 1;

    /// <summary>They have a bound of their own, and do not count in <see cref="Bytes"/>. Otherwise a registry could fill up for good.</summary>
    public RetiredIds Retired { get; init; } = RetiredIds.None;

    public ImmutableSortedDictionary<int, StoredSchema> Schemas { get; private init; } =
        ImmutableSortedDictionary<int, StoredSchema>.Empty;

    public ImmutableSortedDictionary<string, SubjectImage> Subjects { get; private init; } =
        ImmutableSortedDictionary.Create<string, SubjectImage>(StringComparer.Ordinal);

    /// <summary>The settings of subjects that lack their own.</summary>
    public ImmutableSortedDictionary<string, string> Settings { get; private init; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    /// <summary>The <see cref="ClusterImage.Version"/> of the last change of <see cref="Settings"/>.</summary>
    public long SettingsRevision { get; private init; }

    /// <summary>The memory that all of it takes, about.</summary>
    public long Bytes { get; private init; }

    private SortedPairs<Guid, int> IdsByFingerprint { get; init; } = new();

    private SortedPairs<Guid, int> IdsByGuid { get; init; } = new();

    private SortedPairs<int, SubjectVersion> Uses { get; init; } = new();

    private SortedPairs<SubjectVersion, int> Referrers { get; init; } = new();

    /// <summary>The more of a text's bytes in memory and in a snapshot.</summary>
    public static long BytesOf(string? text) =>
        text is null ? 0 : Math.Max(sizeof(char) * text.Length, System.Text.Encoding.UTF8.GetByteCount(text));

    /// <summary>The id that a new schema gets.</summary>
    public long FreeId()
    {
        var id = Math.Max(NextId, Retired.Floor);
        while (id <= int.MaxValue && (Schemas.ContainsKey((int)id) || Retired.Fingerprints.ContainsKey((int)id)))
        {
            id++;
        }

        return id;
    }

    /// <summary><see cref="SubjectImage.Empty"/> for one that is not kept.</summary>
    public SubjectImage SubjectOf(string name) => Subjects.GetValueOrDefault(name, SubjectImage.Empty);

    public SchemaVersion? VersionOrNull(SubjectVersion version) =>
        SubjectOf(version.Subject).Versions.GetValueOrDefault(version.Version);

    /// <summary>The lowest first. Only an import gives one schema several ids.</summary>
    public IEnumerable<int> IdsOfFingerprint(Guid fingerprint) => IdsByFingerprint.Of(fingerprint);

    /// <inheritdoc cref="IdsOfFingerprint"/>
    public IEnumerable<int> IdsOfGuid(Guid guid) => IdsByGuid.Of(guid);

    /// <summary>The versions that have a schema, the soft-deleted ones too.</summary>
    public IEnumerable<SubjectVersion> UsesOf(int id) => Uses.Of(id);

    /// <summary>The ids that a record may mean.</summary>
    public IEnumerable<int> IdsOf(SchemaId named) =>
        named.Kind == SchemaIdKind.Guid ? IdsOfGuid(named.Guid)
        : named.IsNamed && Schemas.ContainsKey(named.Number) ? [named.Number]
        : [];

    /// <summary>Whether a subject has a schema as a version that is not deleted.</summary>
    public bool IsLiveIn(int id, string subject) =>
        Uses.Of(id, after: new(subject, int.MinValue))
            .TakeWhile(use => use.Subject == subject)
            .Any(use => !VersionOrNull(use)!.IsDeleted);

    /// <summary>The ids of the schemas that refer to a version.</summary>
    public IEnumerable<int> ReferrersOf(SubjectVersion version) => Referrers.Of(version);

    /// <summary>Whether another schema has this one's guid.</summary>
    public bool IsGuidTaken(StoredSchema schema) =>
        IdsOfGuid(schema.Guid).Any(id => Schemas[id].Fingerprint != schema.Fingerprint);

    /// <summary>A version that keeps one of some versions from being deleted, with the one that it refers to; null if there is none.</summary>
    /// <param name="isPermanent">Soft-deleted versions count too, because their ids stay readable.</param>
    public (SubjectVersion Referrer, int Version)? ObstacleToDeleting(
        string subject,
        IEnumerable<int> versions,
        bool isPermanent
    )
    {
        var leaving = versions.ToImmutableSortedSet();
        foreach (var version in leaving)
        {
            foreach (var use in ReferrersOf(new(subject, version)).SelectMany(UsesOf))
            {
                if (
                    (use.Subject != subject || !leaving.Contains(use.Version))
                    && (isPermanent || !VersionOrNull(use)!.IsDeleted)
                )
                {
                    return (use, version);
                }
            }
        }

        return null;
    }

    /// <summary>Adds a schema under an id that has none. A version has to take it in the same command.</summary>
    public SchemaImage With(int id, StoredSchema schema) =>
        this with
        {
            NextId = Math.Max(NextId, id + 1L),
            Schemas = Schemas.Add(id, schema),
            IdsByFingerprint = IdsByFingerprint.With(schema.Fingerprint, id),
            IdsByGuid = IdsByGuid.With(schema.Guid, id),
            Referrers = schema.References.Aggregate(Referrers, (all, reference) => all.With(reference.Target, id)),
            Bytes = Bytes + schema.Bytes,
        };

    /// <summary>Adds a version, or replaces one that has the same id.</summary>
    public SchemaImage With(string name, SchemaVersion version, long revision)
    {
        var subject = SubjectOf(name);
        return With(
            name,
            subject with
            {
                Versions = subject.Versions.SetItem(version.Number, version),
                Revision = revision,
            }
        ) with
        {
            Uses = Uses.With(version.Id, new(name, version.Number)),
        };
    }

    /// <summary>Removes a version, and its schema unless another version has it.</summary>
    public SchemaImage Without(SubjectVersion version, long revision)
    {
        var subject = SubjectOf(version.Subject);
        var id = subject.Versions[version.Version].Id;
        var image = With(
            version.Subject,
            subject with
            {
                Versions = subject.Versions.Remove(version.Version),
                Revision = revision,
            }
        ) with
        {
            Uses = Uses.Without(id, version),
        };
        var schema = Schemas[id];
        return image.UsesOf(id).Any()
            ? image
            : image with
            {
                Schemas = Schemas.Remove(id),
                Retired = Retired.With(id, schema.Fingerprint),
                IdsByFingerprint = IdsByFingerprint.Without(schema.Fingerprint, id),
                IdsByGuid = IdsByGuid.Without(schema.Guid, id),
                Referrers = schema.References.Aggregate(Referrers, (all, reference) =>
                    all.Without(reference.Target, id)
                ),
                Bytes = image.Bytes - schema.Bytes,
            };
    }

    /// <param name="subject">Null for the global ones.</param>
    public SchemaImage WithSettings(
        string? subject,
        ImmutableSortedDictionary<string, string> settings,
        long revision
    ) =>
        subject is null
            ? this with
            {
                Settings = settings,
                SettingsRevision = revision,
                Bytes = Bytes + BytesOf(settings) - BytesOf(Settings),
            }
            : With(subject, SubjectOf(subject) with { Settings = settings, Revision = revision });

    private static long BytesOf(ImmutableSortedDictionary<string, string> settings) =>
        settings.Sum(setting => SettingOverhead + BytesOf(setting.Key) + BytesOf(setting.Value));

    // Each version counts the name, because its entry in a table may hold a copy.
    private static long BytesOf(string name, SubjectImage subject) =>
        subject.IsEmpty
            ? 0
            : SubjectOverhead
                + BytesOf(name)
                + BytesOf(subject.Settings)
                + (subject.Versions.Count * (VersionOverhead + BytesOf(name)));

    private SchemaImage With(string name, SubjectImage subject) =>
        this with
        {
            Subjects = subject.IsEmpty ? Subjects.Remove(name) : Subjects.SetItem(name, subject),
            Bytes = Bytes + BytesOf(name, subject) - BytesOf(name, SubjectOf(name)),
        };
}
