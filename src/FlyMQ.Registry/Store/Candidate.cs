using System.Collections.Immutable;
using System.Text;
using FlyMQ.Base.Text;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Routes;
using FlyMQ.Schemas;
using FlyMQ.Schemas.Protobuf;

namespace FlyMQ.Registry.Store;

/// <summary>The schema of a request as it would be stored, in the light of one image. Its methods parse, so they run as <see cref="SchemaWork"/>.</summary>
/// <param name="Flaw">See <see cref="ParsedSchema.Flaw"/>.</param>
/// <param name="IsNormalized">It stands for every schema with its normal form.</param>
public sealed record Candidate(StoredSchema Schema, string? Flaw, bool IsNormalized)
{
    /// <summary>That of the request as it was sent.</summary>
    public required SchemaMeaning Meaning { get; init; }

    /// <summary>
    /// The request as it was sent, and then with what it inherits, if that differs. The fingerprint is the normal one if
    /// the request is normalised.
    /// </summary>
    public required IReadOnlyList<(Guid Fingerprint, Guid Attached)> Readings { get; init; }

    /// <summary>What is mistyped in the metadata or the rules that the request brings.</summary>
    public string? Mistake { get; init; }

    /// <summary>
    /// See <see cref="SchemaRequest.SetsLatestOf"/>. It is also true if the request switches a rule on, and takes nothing away.
    /// </summary>
    public bool SetsLatest { get; init; }

    /// <inheritdoc cref="Attachments.RuleSwitchedOn"/>
    public string? RuleSwitchedOn { get; init; }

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

    /// <param name="isImport">The text and the guid stay as they are given, and nothing is inherited.</param>
    /// <param name="subject">The one whose next version it would be; null for one without versions.</param>
    /// <exception cref="SchemaException">The schema is not valid.</exception>
    public static Candidate Of(
        SchemaImage image,
        SchemaRequest sent,
        ImmutableArray<StoredReference> references,
        bool normalize,
        bool isImport,
        SubjectImage? subject = null
    )
    {
        sent = isImport ? sent : sent.WithRuleDefaults();
        var request = isImport || subject is null ? sent : sent.In(image, subject);
        var parsed = Parse(image, request, references);
        var isDescriptor = parsed is ProtobufSchema && ProtobufSchema.IsDescriptor(request.Text);
        if (isImport && isDescriptor && parsed.Flaw is { } loss)
        {
            throw new SchemaException(loss);
        }

        var printed = parsed.Print(normalize);
        ImmutableArray<StoredReference> sorted =
        [
            .. references.Distinct().OrderBy(reference => reference.Name, StringComparer.Ordinal),
        ];
        references = normalize && !isImport ? sorted : references;
        var text = isImport && !isDescriptor ? request.Text : printed;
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
        var latest = !isImport && subject?.Live.LastOrDefault() is { } last ? image.Schemas[last.Id] : null;
        var switchedOn = latest is null ? null : Attachments.RuleSwitchedOn(sent.RuleSet, latest.RuleSet);
        return new Candidate(isImport ? AsImported(image, request, schema, bytes) : schema, parsed.Flaw, normalize)
        {
            Meaning = SchemaMeaning.Of(parsed, sent.Metadata, sent.RuleSet),
            Mistake = isImport ? null : AttachmentMistakes.In(sent),
            RuleSwitchedOn = switchedOn,
            SetsLatest =
                latest is not null
                && (sent.SetsLatestOf(subject!) || (switchedOn is not null && Attachments.Keeps(request, latest))),
            Readings =
            [
                .. new[] { sent, request }
                    .Distinct()
                    .Select(one =>
                        (
                            SchemaIdentity.FingerprintOf(one, printed, references),
                            SchemaMeaning.AttachedOf(one.Metadata, one.RuleSet)
                        )
                    ),
            ],
        };
    }

    public static ComparisonOptions OptionsOf(RegistrySettings settings) => new(Matches, settings.IsLenient);

    /// <summary>Why it cannot be newly registered; null if it can. No setting lets an option of Protobuf be lost.</summary>
    public string? FlawUnder(RegistrySettings settings) =>
        Mistake ?? (settings.ValidatesNewSchemas || Schema.Format == (byte)SchemaFormat.Protobuf ? Flaw : null);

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

    /// <summary>The schema that has the import's id, if it is the same to the letter. Its fingerprint may be that of another release.</summary>
    private static StoredSchema AsImported(
        SchemaImage image,
        SchemaRequest request,
        StoredSchema schema,
        byte[] text
    ) =>
        request.Id is { } id
        && image.Schemas.GetValueOrDefault(id) is { } stored
        && (stored.Format, stored.Metadata, stored.RuleSet) == (schema.Format, schema.Metadata, schema.RuleSet)
        && stored.References.SequenceEqual(schema.References)
        && StoredTexts.BytesOf(stored).AsSpan().SequenceEqual(text)
            ? schema with
            {
                Fingerprint = stored.Fingerprint,
            }
            : schema;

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
        TextPattern.ForSchema(pattern)?.IsFoundIn(name, checkTime: static () => { });
}
