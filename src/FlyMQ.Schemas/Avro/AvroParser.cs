using System.Text.Json;
using System.Text.Json.Nodes;
using static FlyMQ.Schemas.SchemaException;

namespace FlyMQ.Schemas.Avro;

/// <summary>Reads one text of Avro.</summary>
/// <param name="names">The named types so far, by their full names. It gains those of this text.</param>
/// <param name="isReference">The text is one that the schema refers to.</param>
internal sealed class AvroParser(Dictionary<string, AvroType> names, bool isReference, Budget budget)
{
    private static readonly string[] NamedKeys = ["type", "name", "namespace", "doc", "aliases"];
    private static readonly string[] FieldKeys = ["name", "type", "doc", "default", "order", "aliases"];

    private readonly List<(AvroType Record, AvroField Field)> _defaults = [];
    private readonly HashSet<string> _own = new(StringComparer.Ordinal);

    /// <summary>See <see cref="ParsedSchema.Flaw"/>.</summary>
    public string? Flaw { get; private set; }

    public static AvroKind? PrimitiveOf(string word) =>
        word switch
        {
            "null" => AvroKind.Null,
            "boolean" => AvroKind.Boolean,
            "int" => AvroKind.Int,
            "long" => AvroKind.Long,
            "float" => AvroKind.Float,
            "double" => AvroKind.Double,
            "bytes" => AvroKind.Bytes,
            "string" => AvroKind.String,
            _ => null,
        };

    public AvroType Parse(string text)
    {
        var root = TypeOf(JsonText.Parse(text, budget), space: "");
        // A default may be of a record that was not yet whole when its field was read.
        foreach (var (record, field) in isReference ? [] : _defaults)
        {
            if (Flaw is null && !AvroDefaults.Fits(field, budget))
            {
                Flaw =
                    $"The default of the field {Quote(field.Name)} in {record} is no value of its type, {field.Type}.";
            }
        }

        return root;
    }

    private AvroType TypeOf(JsonNode? node, string space)
    {
        budget.Spend();
        return node switch
        {
            JsonObject definition => Define(definition, space),
            JsonArray branches => UnionOf(branches, space),
            _ when JsonText.StringOf(node) is { } word => Find(word, space),
            _ => throw new SchemaException(
                $"{Quote(JsonText.Print(node, false))} is no type; accepted: a name, an object or a union."
            ),
        };
    }

    private AvroType Find(string word, string space) =>
        PrimitiveOf(word) is { } kind
            ? new AvroType(kind) { Keyword = word }
            : names.GetValueOrDefault(budget.Spend(AvroName.Of(word, space).Full))
                ?? names.GetValueOrDefault(word)
                ?? throw new SchemaException(
                    $"The type {Quote(word)} is not defined. Define it before its use, or add a reference."
                );

    private AvroType Define(JsonObject definition, string space)
    {
        var word = Required(definition, "type", "A type");
        return word switch
        {
            "record" or "error" or "enum" or "fixed" => DefineNamed(definition, word, space),
            "array" => Container(AvroKind.Array, "items"),
            "map" => Container(AvroKind.Map, "values"),
            _ when PrimitiveOf(word) is { } kind => new AvroType(kind)
            {
                Keyword = word,
                Properties = Others(definition, ["type"]),
            },
            _ => Find(word, space),
        };

        AvroType Container(AvroKind kind, string key) =>
            new(kind)
            {
                Keyword = word,
                Element = TypeOf(
                    definition[key] ?? throw new SchemaException($"The type {word} needs \"{key}\"."),
                    space
                ),
                Properties = Others(definition, ["type", key]),
            };
    }

    private AvroType DefineNamed(JsonObject definition, string word, string enclosing)
    {
        var name = AvroName.Of(
            Required(definition, "name", $"The type {word}"),
            Optional(definition, "namespace") ?? enclosing
        );
        var what = $"The {word} {Quote(budget.Spend(name.Full))}";
        if (name.Simple.Length == 0 || PrimitiveOf(name.Full) is not null)
        {
            throw new SchemaException($"{what} cannot have that name.");
        }

        foreach (var part in name.Full.Split('.'))
        {
            CheckName(part, what);
        }

        var (kind, keys) = word switch
        {
            "enum" => (AvroKind.Enum, new[] { "symbols", "default" }),
            "fixed" => (AvroKind.Fixed, ["size"]),
            _ => (AvroKind.Record, ["fields"]),
        };
        var type = new AvroType(kind)
        {
            Keyword = word,
            Name = name,
            IsForeign = isReference,
            Doc = Optional(definition, "doc"),
            Aliases = [.. Strings(definition, "aliases", what).Select(alias => AliasOf(alias, name.Space)).Distinct()],
            Properties = Others(definition, [.. NamedKeys, .. keys]),
            Symbols = kind == AvroKind.Enum ? SymbolsOf(definition, what) : [],
            DefaultSymbol = kind == AvroKind.Enum ? Optional(definition, "default") : null,
            Size = kind == AvroKind.Fixed ? SizeOf(definition, what) : 0,
        };
        if (type.DefaultSymbol is { } symbol && !type.SymbolSet.Contains(symbol))
        {
            throw new SchemaException($"{what} has the default {Quote(symbol)}, which is none of its symbols.");
        }

        // Two references may bring the same type, and a schema may spell out what it also refers to.
        names[name.Full] = _own.Add(name.Full) ? type : throw new SchemaException($"{what} is defined twice.");
        if (kind == AvroKind.Record)
        {
            AddFields(
                type,
                definition["fields"] as JsonArray ?? throw new SchemaException($"{what} needs a list of \"fields\"."),
                what
            );
        }

        return type;
    }

    private AvroName AliasOf(string written, string space)
    {
        var alias = AvroName.Of(written, space);
        budget.Spend(alias.Full);
        return alias;
    }

    private void AddFields(AvroType record, JsonArray fields, string what)
    {
        var aField = $"{what} has a field that";
        foreach (var node in fields)
        {
            var definition = node as JsonObject ?? throw new SchemaException($"{aField} is no object.");
            var name = SchemaLimits.RequireName(Required(definition, "name", aField));
            CheckName(name, what);
            var field = new AvroField
            {
                Name = name,
                Type = TypeOf(
                    definition["type"]
                        ?? throw new SchemaException($"{what} has the field {Quote(name)} without a \"type\"."),
                    record.Name!.Space
                ),
                Doc = Optional(definition, "doc"),
                HasDefault = definition.ContainsKey("default"),
                Default = definition["default"],
                Order = Optional(definition, "order")?.ToLowerInvariant() switch
                {
                    null or "ascending" => null,
                    var order and ("descending" or "ignore") => order,
                    var order => throw new SchemaException(
                        $"The field {Quote(name)} has the order {Quote(order)}; accepted: ascending, descending, ignore."
                    ),
                },
                Aliases = [.. Strings(definition, "aliases", what).Distinct()],
                Properties = Others(definition, FieldKeys),
            };
            if (!record.Fields.TryAdd(name, field))
            {
                throw new SchemaException($"{what} has the field {Quote(name)} twice.");
            }

            if (field.HasDefault)
            {
                _defaults.Add((record, field));
            }
        }
    }

    private AvroType UnionOf(JsonArray branches, string space)
    {
        var union = new AvroType(AvroKind.Union) { Keyword = "union" };
        foreach (var node in branches)
        {
            var branch = TypeOf(node, space);
            if (branch.Kind == AvroKind.Union)
            {
                throw new SchemaException("A union cannot hold a union.");
            }

            if (!union.Branches.TryAdd(budget.Spend(branch.Key), branch))
            {
                throw new SchemaException($"A union has {branch} twice.");
            }
        }

        return union;
    }

    private List<string> SymbolsOf(JsonObject definition, string what)
    {
        var symbols = definition["symbols"] is null
            ? throw new SchemaException($"{what} needs \"symbols\".")
            : Strings(definition, "symbols", what);
        var seen = new HashSet<string>(StringComparer.Ordinal);
        foreach (var symbol in symbols)
        {
            CheckName(SchemaLimits.RequireName(symbol), what);
            if (!seen.Add(symbol))
            {
                throw new SchemaException($"{what} has the symbol {Quote(symbol)} twice.");
            }
        }

        return symbols;
    }

    private static int SizeOf(JsonObject definition, string what) =>
        definition["size"] is JsonValue value
        && value.GetValueKind() == JsonValueKind.Number
        && value.TryGetValue(out int size)
        && size >= 0
            ? size
            : throw new SchemaException($"{what} needs a \"size\" that is a whole number, 0 or more.");

    // Java's Avro takes the letters of all scripts, so such names are in use.
    private void CheckName(string name, string what)
    {
        if (
            Flaw is null
            && (name.Length == 0 || char.IsDigit(name[0]) || !name.All(c => char.IsLetterOrDigit(c) || c == '_'))
        )
        {
            Flaw = $"{what} has the name {Quote(name)}; accepted: letters, digits and _, and no digit first.";
        }
    }

    private static string Required(JsonObject definition, string key, string what) =>
        JsonText.StringOf(definition[key]) ?? throw new SchemaException($"{what} needs a string as \"{key}\".");

    private static string? Optional(JsonObject definition, string key) =>
        definition[key] is not { } node
            ? null
            : JsonText.StringOf(node)
                ?? throw new SchemaException($"\"{key}\" is {Quote(JsonText.Print(node, false))}; accepted: a string.");

    private static List<string> Strings(JsonObject definition, string key, string what) =>
        definition[key] switch
        {
            null => [],
            JsonArray items when items.All(item => JsonText.KindOf(item) == JsonValueKind.String) =>
            [
                .. items.Select(item => item!.GetValue<string>()),
            ],
            _ => throw new SchemaException($"{what} has \"{key}\" that are no list of strings."),
        };

    private static KeyValuePair<string, JsonNode?>[] Others(JsonObject definition, string[] known) =>
        [.. definition.Where(member => !known.Contains(member.Key))];
}
