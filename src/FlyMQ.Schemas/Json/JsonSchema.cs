using System.Text.Json;
using System.Text.Json.Nodes;

namespace FlyMQ.Schemas.Json;

/// <summary>A JSON Schema of the drafts 4 to 2020-12. Without <c>$schema</c> it is of draft 7.</summary>
public sealed class JsonSchema : ParsedSchema
{
    private readonly JsonNode _document;

    /// <param name="sources">The schema comes last, after all that it refers to.</param>
    public JsonSchema(IReadOnlyList<SchemaSource> sources, Budget budget)
    {
        var documents = new JsonDocuments(sources, budget);
        var builder = new SubschemaBuilder(documents, budget);
        _document = documents.Root;
        Root = builder.Build(_document);
        All = builder.All;
        Flaw = builder.Flaw;
        ValueLimits.Check(builder.All, budget);
    }

    public override SchemaFormat Format => SchemaFormat.Json;

    public Subschema Root { get; }

    /// <summary>Every schema that a value can meet.</summary>
    public IReadOnlyCollection<Subschema> All { get; }

    public string? Title => JsonText.StringOf((_document as JsonObject)?["title"]);

    public override string Print(bool normalize) => JsonText.Print(_document, sortsKeys: normalize);

    public override string PrintMeaning() => JsonText.Print(WithShortNumbers(_document), sortsKeys: true);

    protected override void Compare(
        ParsedSchema writer,
        ComparisonOptions options,
        Incompatibilities found,
        Budget budget
    )
    {
        if (
            new JsonInclusion(options, budget).ProblemOf(Root, ((JsonSchema)writer).Root, SchemaPath.Root) is
            { } problem
        )
        {
            found.Add(problem);
        }
    }

    /// <summary>Some libraries write the bound 10 as 10.0.</summary>
    private static JsonNode? WithShortNumbers(JsonNode? node) =>
        node switch
        {
            JsonObject members => new JsonObject(
                members.Select(member => KeyValuePair.Create(member.Key, WithShortNumbers(member.Value)))
            ),
            JsonArray items => new JsonArray([.. items.Select(WithShortNumbers)]),
            _ when JsonText.KindOf(node) == JsonValueKind.Number
                    && JsonText.DigitsOf(node!) is var digits
                    && digits.Contains('.', StringComparison.Ordinal)
                    && !digits.AsSpan().ContainsAny('e', 'E') => JsonNode.Parse(digits.TrimEnd('0').TrimEnd('.')),
            _ => node?.DeepClone(),
        };
}
