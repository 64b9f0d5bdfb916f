using System.Text.Json;
using System.Text.Json.Nodes;
using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Json;

/// <summary>Makes the graph of a JSON Schema, and checks the form of its keywords. Schemas wait in a queue, because references can form chains of any length.</summary>
internal sealed class SubschemaBuilder(JsonDocuments documents, Budget budget)
{
    // One definition is built once for each scope, because its dynamic references may differ.
    private readonly Dictionary<(JsonNode Node, DynamicScope Scope), Subschema> _built = [];
    private readonly Queue<(JsonObject Node, DynamicScope Scope, Subschema Schema)> _waiting = [];
    private readonly HashSet<JsonObject> _definitions = [];

    // That of the schema which is being filled.
    private DynamicScope _scope = DynamicScope.Empty;

    /// <summary>Every schema that a value can meet.</summary>
    public IReadOnlyCollection<Subschema> All => _built.Values;

    /// <summary>A fault in a definition that nothing refers to; null if there is none.</summary>
    public string? Flaw { get; private set; }

    public Subschema Build(JsonNode root)
    {
        var schema = Of(root, "A schema");
        FillWaiting();
        Flaw = new SubschemaBuilder(documents, budget).FlawOf(_definitions, [.. _built.Keys.Select(key => key.Node)]);
        return schema;
    }

    /// <param name="what">The keyword that has it, for a message.</param>
    public Subschema Of(JsonNode? node, string what)
    {
        budget.Spend();
        if (node is not JsonObject definition)
        {
            return JsonText.KindOf(node) switch
            {
                JsonValueKind.True => Subschema.Anything,
                JsonValueKind.False => Subschema.Nothing,
                _ => throw new SchemaException(
                    $"{what} is {Quote(JsonText.Print(node, false))}; accepted: an object, true or false."
                ),
            };
        }

        var scope = documents.Enter(_scope, definition);
        if (!_built.TryGetValue((definition, scope), out var schema))
        {
            budget.Spend(8);
            _built[(definition, scope)] = schema = new Subschema();
            _waiting.Enqueue((definition, scope, schema));
        }

        return schema;
    }

    private string? FlawOf(HashSet<JsonObject> definitions, HashSet<JsonNode> used)
    {
        try
        {
            foreach (var (name, definition) in definitions.SelectMany(map => map))
            {
                if (definition is null || !used.Contains(definition))
                {
                    Of(definition, $"The definition {Quote(name)}");
                }
            }

            FillWaiting();
            return null;
        }
        catch (SchemaException error) when (!error.IsTooLarge)
        {
            return error.Message;
        }
    }

    private void FillWaiting()
    {
        while (_waiting.TryDequeue(out var next))
        {
            _scope = next.Scope;
            Fill(next.Schema, next.Node);
        }
    }

    private void Fill(Subschema schema, JsonObject node)
    {
        var isModern = documents.IsModern(node);
        // Each further scope reads the same keywords again.
        budget.Spend(_scope == DynamicScope.Empty ? 0 : node.Sum(keyword => (keyword.Value as JsonArray)?.Count ?? 1));
        schema.HasDefault = node.ContainsKey("default");
        _definitions.UnionWith(new[] { node["definitions"], node["$defs"] }.OfType<JsonObject>());
        foreach (var keyword in isModern ? ["$ref", "$dynamicRef", "$recursiveRef"] : new[] { "$ref" })
        {
            if (node.TryGetPropertyValue(keyword, out var value))
            {
                var reference = JsonText.StringOf(value) ?? throw KeywordReader.Wrong(keyword, value, "a string");
                var target = documents.Resolve(node, reference);
                if (target is not null && keyword != "$ref")
                {
                    target = documents.Redirect(target, keyword, reference, _scope);
                }

                schema.Parts.Add(target is null ? Subschema.Anything : Of(target, $"The target of {Quote(reference)}"));
            }
        }

        if (!isModern && schema.Parts.Count > 0)
        {
            return;
        }

        var keywords = new KeywordReader(node, this, budget);
        schema.Parts.AddRange(keywords.Schemas("allOf") ?? []);
        foreach (var keyword in (string[])["anyOf", "oneOf"])
        {
            if (keywords.Schemas(keyword) is { } branches)
            {
                schema.Parts.Add(new Subschema { Branches = branches, IsExclusive = keyword == "oneOf" });
            }
        }

        schema.Own = keywords.Read(isModern, hasParts: schema.Parts.Count > 0);
    }
}
