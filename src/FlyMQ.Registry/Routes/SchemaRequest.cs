using System.Text.Json;
using System.Text.Json.Nodes;
using FlyMQ.Metadata.Schemas;
using FlyMQ.Registry.Store;
using FlyMQ.Schemas;

namespace FlyMQ.Registry.Routes;

/// <summary>The body of a request that brings a schema. Fields that are not known are ignored, unless they look like rules or metadata.</summary>
public sealed record SchemaRequest(SchemaFormat Format, string Text)
{
    /// <summary>The most characters of <c>metadata</c>, and of <c>ruleSet</c>.</summary>
    private const int MaxAttachedChars = 32 << 10;

    /// <summary>A version of null is the latest.</summary>
    public IReadOnlyList<(string Name, string Subject, int? Version)> References { get; init; } = [];

    /// <summary>False if the format is Avro by default.</summary>
    public bool NamesFormat { get; init; }

    public string? Metadata { get; init; }

    public string? RuleSet { get; init; }

    /// <summary>The request says nothing of its metadata. An empty object says that there is none.</summary>
    public bool InheritsMetadata { get; init; }

    /// <summary>The same for its rules. A producer that knows no rules must not remove one that encrypts.</summary>
    public bool InheritsRuleSet { get; init; }

    /// <summary>It has come through the admin API, which no serializer uses.</summary>
    public bool IsOfOperator { get; init; }

    public bool BringsAttachments => !InheritsMetadata || !InheritsRuleSet;

    public int? Id { get; init; }

    public int? Version { get; init; }

    public Guid? Guid { get; init; }

    /// <exception cref="RegistryError">A field is missing or wrong.</exception>
    public static SchemaRequest Read(JsonObject body)
    {
        RegistrySettings.RequireUnset(body, field =>
            field is "schemaTagsToAdd" or "schemaTagsToRemove" or "propagateSchemaTags"
        );
        if (AttachmentMistakes.InBody(body) is { } mistake)
        {
            throw Invalid(mistake);
        }

        return new(
            TextOf(body, "schemaType") is not { Length: > 0 } type
                ? SchemaFormat.Avro
                : SchemaFormats.Parse(type)
                    ?? throw Invalid(
                        $"The schemaType {SchemaException.Quote(type)} is not known; accepted: AVRO, JSON, PROTOBUF."
                    ),
            TextOf(body, "schema")
                ?? throw Invalid("The request needs the field \"schema\", with the schema as a string.")
        )
        {
            NamesFormat = body["schemaType"] is not null,
            References = ReferencesOf(body["references"]),
            Metadata = Attached(body, "metadata"),
            RuleSet = Attached(body, "ruleSet"),
            InheritsMetadata = body["metadata"] is null,
            InheritsRuleSet = body["ruleSet"] is null,
            // Clients write -1 or 0 for what they leave to the registry.
            Id = NumberOf(body, "id") is var id and >= 0 ? id : null,
            Version = NumberOf(body, "version") is var version and > 0 ? version : null,
            Guid =
                TextOf(body, "guid") is not { Length: > 0 } guid ? null
                : System.Guid.TryParse(guid, out var parsed) ? parsed
                : throw Invalid($"The guid {SchemaException.Quote(guid)} is no UUID."),
        };
    }

    /// <summary>The request as the next version of a subject, with what it inherits from the latest. It parses.</summary>
    public SchemaRequest In(SchemaImage image, SubjectImage subject) =>
        subject.Live.LastOrDefault() is { } latest && image.Schemas[latest.Id] is var stored
            ? this with
            {
                Metadata = InheritsMetadata
                    ? Attachments.Renumbered(stored.Metadata, subject.Versions.Keys.Last() + 1L)
                    : Metadata,
                RuleSet = InheritsRuleSet ? stored.RuleSet : RuleSet,
            }
            : this;

    /// <inheritdoc cref="Attachments.WithDefaults"/>
    public SchemaRequest WithRuleDefaults() =>
        this with
        {
            RuleSet = WithinLimit("ruleSet", Attachments.WithDefaults(RuleSet)),
        };

    /// <summary>
    /// Whether the latest version is to have the metadata and rules that it brings. A serializer sends those of its own
    /// version at each start, and must never undo a newer rule. So it takes an operator, or the next version's number.
    /// </summary>
    public bool SetsLatestOf(SubjectImage subject) =>
        BringsAttachments && (IsOfOperator || Version == subject.Versions.Keys.LastOrDefault() + 1L);

    private static RegistryError Invalid(string message) => new(RegistryError.InvalidSchema, message);

    private static string? TextOf(JsonObject body, string field) =>
        body[field] is { } value
            ? JsonText.StringOf(value) ?? throw Invalid($"The field \"{field}\" has to be a string.")
            : null;

    private static int? NumberOf(JsonObject body, string field) =>
        body[field] is not { } value ? null
        : value.GetValueKind() == JsonValueKind.Number && value.AsValue().TryGetValue(out int number) ? number
        : throw Invalid($"The field \"{field}\" has to be a whole number of 32 bits.");

    private static List<(string Name, string Subject, int? Version)> ReferencesOf(JsonNode? node)
    {
        var items = node is null
            ? []
            : node as JsonArray ?? throw Invalid("The field \"references\" has to be a list.");
        SchemaLimits.RequireReferences(items.Count, levels: 0);
        List<(string Name, string Subject, int? Version)> references =
        [
            .. items.Select(item =>
                item is JsonObject reference
                && TextOf(reference, "name") is { } name
                && TextOf(reference, "subject") is { } subject
                && NumberOf(reference, "version") is { } version and (-1 or > 0)
                    ? (
                        SchemaLimits.RequireName(name),
                        SubjectNames.Require(subject),
                        version > 0 ? version : (int?)null
                    )
                    : throw Invalid(
                        "A reference needs a \"name\", a \"subject\", and a \"version\" that is positive or -1."
                    )
            ),
        ];
        return
            references.Distinct().GroupBy(reference => reference.Name).FirstOrDefault(same => same.Count() > 1)
                is { } twice
            ? throw Invalid($"Two references have the name {SchemaException.Quote(twice.Key)}.")
            : references;
    }

    /// <summary>Clients differ in the order of keys, and in whether they write what is empty. Neither makes another schema.</summary>
    private static string? Attached(JsonObject body, string field)
    {
        if (body[field] is null)
        {
            return null;
        }

        var attached = body[field] as JsonObject ?? throw Invalid($"The field \"{field}\" has to be an object.");
        var text = new PrintedText().Add("{");
        JsonText.PrintMembers(
            text,
            attached.Where(member => member.Value is not (null or JsonObject { Count: 0 } or JsonArray { Count: 0 })),
            sortsKeys: true,
            first: ""
        );
        return WithinLimit(field, text.Add("}").Finish() is not "{}" and var printed ? printed : null);
    }

    private static string? WithinLimit(string field, string? text) =>
        text is { Length: > MaxAttachedChars }
            ? throw new RegistryError(
                RegistryError.TooLarge,
                $"The field \"{field}\" has more than {MaxAttachedChars} characters."
            )
            : text;
}
