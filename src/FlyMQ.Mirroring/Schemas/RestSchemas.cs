using System.Collections.Immutable;
using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Contracts.Registries;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Mirroring.Control;
using FlyMQ.Registry;
using FlyMQ.Registry.Routes;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;

namespace FlyMQ.Mirroring.Schemas;

/// <summary>
/// Reads a registry with Confluent's REST API, and parses its schemas as an import does. A version is read and parsed
/// once, as long as the subject's last known version keeps its id.
/// </summary>
internal sealed class RestSchemas(SourceRegistry registry, RegistryServices services, TimeProvider time) : ISchemaSource
{
    private const int SubjectsAtOnce = 4;

    /// <summary>Texts take about so many times their compressed bytes.</summary>
    private const int Compression = 8;

    private static readonly TimeSpan ShortestRest = TimeSpan.FromMilliseconds(200);

    private SchemaImage _read = SchemaImage.Empty;
    private int? _someId;
    private (long EndedAt, TimeSpan Pause) _lastMark;

    /// <summary>Leaves the registry alone for most of the time. Records wait for that.</summary>
    public async Task<string?> MarkAsync(CancellationToken cancellation)
    {
        if (_lastMark.Pause - time.GetElapsedTime(_lastMark.EndedAt) is { Ticks: > 0 } left)
        {
            await Task.Delay(left, time, cancellation);
        }

        var began = time.GetTimestamp();
        var mark = await ReadMarkAsync(cancellation);
        _lastMark = (time.GetTimestamp(), ShortestRest + time.GetElapsedTime(began));
        return mark;
    }

    public async Task<SchemaListing?> ReadAsync(SchemaImage here, CancellationToken cancellation)
    {
        var (mark, findings) = (await ReadMarkAsync(cancellation), new Findings());
        var (versions, settings) = await ListAsync(findings, cancellation);
        var image = SchemaImage.Empty;
        foreach (var version in ImportOrder.Of(versions))
        {
            try
            {
                image = await AddAsync(image, version, here, cancellation);
                SchemaSources.RequireRoom(image.Bytes, services.Store.MaxBytes);
            }
            catch (Exception error) when (error is RegistryError or SchemaException)
            {
                findings.Problem(SchemaRules.Refused, $"{version} is not copied. {error.Message}");
            }
        }

        _read = image;
        var listed = versions.Select(version => version.Schema.Id).ToHashSet();
        var subjects = settings.ToDictionary(
            subject => subject.Key,
            subject => image.SubjectOf(subject.Key) with { Settings = subject.Value }
        );
        var nextId = listed.DefaultIfEmpty().Max() + 1L;
        HashSet<int> retired = [];
        // A registry that has lost its content, or hides a subject, must not take schemas away here.
        foreach (var id in here.Schemas.Keys.Where(id => id < nextId && !listed.Contains(id)))
        {
            retired.UnionWith(await registry.LacksAsync(id, cancellation) ? [id] : []);
        }

        return new SchemaListing(mark, nextId, subjects, image.Schemas, retired)
        {
            Problems = findings.Problems,
            Notes = findings.Notes,
        };
    }

    public void Dispose() => registry.Dispose();

    private static ImmutableSortedDictionary<string, string> OwnOf(SourceSettings? settings, string? mode)
    {
        (string Key, string? Value)[] all =
        [
            (RegistrySettings.LevelKey, settings?.Known.Compatibility),
            (RegistrySettings.PolicyKey, settings?.Known.Policy),
            (RegistrySettings.NormalizeKey, settings?.Known.Normalize),
            (RegistrySettings.ValidateKey, settings?.Known.Validate),
            (
                RegistrySettings.ModeKey,
                mode is RegistrySettings.ReadOnly or RegistrySettings.ReadWrite or RegistrySettings.Import ? mode : null
            ),
        ];
        return ClusterImage.NoConfigs.AddRange(
            all.Where(one => one.Value is not null).Select(one => KeyValuePair.Create(one.Key, one.Value!))
        );
    }

    private async Task<string?> ReadMarkAsync(CancellationToken cancellation)
    {
        _someId ??= await registry.SomeIdAsync(cancellation);
        var (exists, highest) = _someId is { } id ? await registry.HighestIdAsync(id, cancellation) : default;
        _someId = exists ? _someId : null;
        return highest?.ToString(CultureInfo.InvariantCulture) ?? await registry.DigestAsync(cancellation);
    }

    private async Task<(
        List<SourceVersion> Versions,
        Dictionary<string, ImmutableSortedDictionary<string, string>> Settings
    )> ListAsync(Findings findings, CancellationToken cancellation)
    {
        var (versions, bytes) = (new List<SourceVersion>(), 0L);
        Dictionary<string, ImmutableSortedDictionary<string, string>> all = [];
        Keep(FollowedSubjects.Global, await registry.SettingsAsync(subject: null, cancellation), mode: null);
        foreach (var some in (await registry.SubjectsAsync(cancellation)).Chunk(SubjectsAtOnce))
        {
            foreach (var (subject, own, settings, mode) in await Task.WhenAll(some.Select(ReadSubjectAsync)))
            {
                versions.AddRange(own);
                bytes += own.Sum(version => (long)version.Schema.Schema.Length + subject.Length);
                SchemaSources.RequireRoom(bytes / Compression, services.Store.MaxBytes);
                if (SubjectNames.IsValid(subject))
                {
                    Keep(subject, settings, mode);
                }
            }
        }

        return (versions, all);

        async Task<(string, List<SourceVersion>, SourceSettings?, string?)> ReadSubjectAsync(string subject) =>
            (
                subject,
                await registry.VersionsAsync(subject, cancellation, KnownOf(subject)),
                await registry.SettingsAsync(subject, cancellation),
                await registry.ModeAsync(subject, cancellation)
            );

        void Keep(string subject, SourceSettings? settings, string? mode)
        {
            all[subject] = OwnOf(settings, mode);
            if (settings?.Foreign is [_, ..] foreign)
            {
                findings.Note(
                    "schema_setting_left_out",
                    $"{string.Join(", ", foreign)} of {settings.Subject ?? "the source's registry"} is not copied. FlyMQ has no such setting."
                );
            }
        }
    }

    /// <summary>The versions that were read before, without their texts.</summary>
    private Dictionary<int, ImportSchema> KnownOf(string subject) =>
        _read
            .SubjectOf(subject)
            .Versions.Values.ToDictionary(
                version => version.Number,
                version => new ImportSchema(
                    version.Number,
                    version.Id,
                    Type: "",
                    Schema: "",
                    References:
                    [
                        .. _read
                            .Schemas[version.Id]
                            .References.Select(r => new SchemaReference(r.Name, r.Target.Subject, r.Target.Version)),
                    ]
                )
            );

    private async Task<SchemaImage> AddAsync(
        SchemaImage image,
        SourceVersion version,
        SchemaImage here,
        CancellationToken cancellation
    )
    {
        var (subject, body) = (SubjectNames.Require(version.Subject), version.Schema);
        var schema = image.Schemas.GetValueOrDefault(body.Id)
            ?? (body.Type.Length == 0 ? _read.Schemas.GetValueOrDefault(body.Id) : null);
        if (schema is null)
        {
            var request = SchemaBodies.RequestOf(body);
            var references = Candidate.ReferencesOf(image, request);
            schema = await services.Work.RunAsync(
                request.Text.Length + StoredTexts.Closure(image, references).Sum(target => (long)target.TextBytes),
                () => Candidate.Of(image, request, references, normalize: false, isImport: true).Schema,
                cancellation
            );
            schema = image.IsGuidTaken(schema) ? schema with { Guid = schema.Fingerprint } : schema;
        }

        // One copy in memory is enough.
        schema = here.Schemas.GetValueOrDefault(body.Id) is { } own && SchemaRules.AreSame(own, schema) ? own : schema;
        var step = new SchemaStep(SchemaStepKind.Put, subject, new(body.Version, body.Id, version.IsDeleted))
        {
            Schema = schema,
        };
        return (
            body is { Version: > 0, Id: >= 0 } && subject == version.Subject ? step.TryOn(image, revision: 0) : null
        ) ?? throw new SchemaException("Its name, its number or what it refers to does not fit the other versions.");
    }
}
