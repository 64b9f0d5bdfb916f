using System.Collections.Immutable;
using System.Text;
using FlyMQ.Metadata.Patterns;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Protobuf;

namespace FlyMQ.Admin.Registry;

/// <summary>The schema of a request as it would be stored, in the light of one image. Its methods parse, so they run as <see cref="SchemaWork"/>.</summary>
/// <param name="Flaw">See <see cref="ParsedSchema.Flaw"/>.</param>
/// <param name="IsNormalized">It stands for every schema with its normal form.</param>
internal sealed record Candidate(StoredSchema Schema, string? Flaw, bool IsNormalized)
{
    /// <summary>Finds the versions that a request refers to. It does not parse.</summary>
    /// <exception cref="RegistryError">One does not exist.</exception>
    public static ImmutableArray<StoredReference> ReferencesOf(SchemaImage image, SchemaRequest request) =>
        [
            .. request.References.Select(reference =>
            {
                var subject = image.SubjectOf(reference.Subject);
                var target = (
                    reference.Version is { } number
                        ? subject.Versions.GetValueOrDefault(number)
                        : subject.Live.LastOrDefault()
                ) ?? throw NoTarget(reference.Name, new(reference.Subject, reference.Version ?? -1));
                return new StoredReference(
                    reference.Name,
                    new(reference.Subject, target.Number),
                    image.Schemas[target.Id].Fingerprint
                );
            }),
        ];

    public static RegistryError NoTarget(string name, SubjectVersion target) =>
        new(
            RegistryError.InvalidSchema,
            $"Invalid schema: The reference {SchemaException.Quote(name)} is to version {target.Version} of {SchemaException.Quote(target.Subject)}, which does not exist."
        );

    /// <param name="isImport">The text and the guid stay as they are given.</param>
    /// <exception cref="SchemaException">The schema is not valid.</exception>
    public static Candidate Of(
        SchemaImage image,
        SchemaRequest request,
        ImmutableArray<StoredReference> references,
        bool normalize,
        bool isImport
    )
    {
        var parsed = Parse(image, request, references);
        var printed = parsed.Print(normalize);
        ImmutableArray<StoredReference> sorted =
        [
            .. references.Distinct().OrderBy(reference => reference.Name, StringComparer.Ordinal),
        ];
        references = normalize && !isImport ? sorted : references;
        var text =
            isImport && !(parsed is ProtobufSchema && ProtobufSchema.IsDescriptor(request.Text))
                ? request.Text
                : printed;
        var bytes = Encoding.UTF8.GetBytes(text);
        var fingerprint = SchemaIdentity.FingerprintOf(request, printed, references);
        var schema = new StoredSchema
        {
            Format = (byte)request.Format,
            Guid = (isImport ? request.Guid : null) ?? SchemaIdentity.GuidOf(request, text, references),
            Fingerprint = fingerprint,
            NormalFingerprint = (normalize ? printed : NormalTextOf(parsed)) is { } normal
                ? SchemaIdentity.FingerprintOf(request, normal, sorted)
                : fingerprint,
            TextBytes = bytes.Length,
            Compressed = StoredTexts.Compress(bytes),
            References = references,
            Metadata = request.Metadata,
            RuleSet = request.RuleSet,
        };
        return new Candidate(schema, parsed.Flaw, normalize);
    }

    public static ComparisonOptions OptionsOf(RegistrySettings settings) => new(Matches, settings.IsLenient);

    /// <summary>The newest of a subject's versions that has this schema; null if none has. It does not parse.</summary>
    public SchemaVersion? VersionIn(SchemaImage image, string subject, bool includesDeleted) =>
        image
            .SubjectOf(subject)
            .Versions.Values.Where(version => includesDeleted || !version.IsDeleted)
            .Where(version =>
                image.Schemas[version.Id] is var stored
                && (
                    IsNormalized
                        ? stored.NormalFingerprint == Schema.NormalFingerprint
                        : stored.Fingerprint == Schema.Fingerprint
                )
            )
            .MaxBy(version => (!version.IsDeleted, version.Number));

    /// <summary>The reasons why it may not follow a version. It is parsed from its stored form, so that nothing is stored that cannot be read again.</summary>
    /// <param name="version">Null if the subject has none.</param>
    /// <exception cref="SchemaException">It is past a limit as it is printed, or a comparison is.</exception>
    public IReadOnlyList<string> ProblemsAfter(RegistrySettings settings, SchemaVersion? version)
    {
        SchemaVersion[] versions = version is null ? [] : [version];
        var older = versions.Select(one =>
            (one.Number, SchemaWork.Parse(settings.Image, settings.Image.Schemas[one.Id]))
        );
        return settings.Level.ProblemsOf(SchemaWork.Parse(settings.Image, Schema), older, OptionsOf(settings));
    }

    private static ParsedSchema Parse(
        SchemaImage image,
        SchemaRequest request,
        ImmutableArray<StoredReference> references
    )
    {
        try
        {
            return ParsedSchema.Parse(StoredTexts.SourceOf(image, request.Format, request.Text, references));
        }
        catch (SchemaException invalid)
            when (request is { Format: SchemaFormat.Avro, NamesFormat: false } && !invalid.IsTooLarge)
        {
            throw new SchemaException(
                $"{invalid.Message} Without \"schemaType\", JSON or PROTOBUF, it is read as AVRO."
            );
        }
    }

    /// <summary>Null if qualified names make it too long.</summary>
    private static string? NormalTextOf(ParsedSchema parsed)
    {
        try
        {
            return parsed.Print(normalize: true);
        }
        catch (SchemaException error) when (error.IsTooLarge)
        {
            return null;
        }
    }

    private static bool? Matches(string pattern, string name) =>
        TextPattern.Of(pattern)?.IsFoundIn(name, checkTime: static () => { });
}
