using System.Globalization;
using System.Text.Json.Nodes;

namespace FlyMQ.Schemas.Avro;

internal enum AvroForm
{
    /// <summary>Properties, aliases and defaults stay as they were written.</summary>
    Plain,

    /// <summary>What Confluent's registry makes of a schema with <c>normalize=true</c>.</summary>
    Normal,

    /// <summary>The normal form with all references written out, and without what says nothing.</summary>
    Meaning,
}

/// <summary>Prints one schema without spaces, and with its keys in the order of Java's Avro.</summary>
/// <param name="names">All named types of the schema and its references.</param>
internal sealed class AvroPrinter(IReadOnlyDictionary<string, AvroType> names, AvroForm form)
{
    private readonly PrintedText _text = new();
    private readonly HashSet<string> _defined = new(StringComparer.Ordinal);
    private readonly Budget _budget = Budget.ToParse();

    private bool IsNormal => form != AvroForm.Plain;

    public string Print(AvroType root)
    {
        Print(root, space: "");
        return _text.Finish();
    }

    private void Print(AvroType type, string space)
    {
        // Types that are written out nest deeper than any of their texts.
        _budget.Spend();
        if (type.Name is { } name)
        {
            if ((type.IsForeign && form != AvroForm.Meaning) || !_defined.Add(name.Full))
            {
                _text.Add(JsonText.Quoted(ReferenceTo(name, space)));
            }
            else
            {
                Define(type, name, space);
            }
        }
        else if (type.Kind == AvroKind.Union)
        {
            JsonText.PrintList(_text, type.Branches.Values, branch => Print(branch, space));
        }
        else if (type.Element is null && type.Properties.Count == 0)
        {
            _text.Add(JsonText.Quoted(type.Keyword));
        }
        else
        {
            _text.Add("{\"type\":").Add(JsonText.Quoted(type.Keyword));
            if (type.Element is { } element)
            {
                _text.Add(type.Kind == AvroKind.Array ? ",\"items\":" : ",\"values\":");
                Print(element, space);
            }

            Properties(type.Properties);
            _text.Add("}");
        }
    }

    private string ReferenceTo(AvroName name, string space) =>
        name.Space == space && AvroParser.PrimitiveOf(name.Simple) is null ? name.Simple
        // Without the dot, a reader would take the type of that name in the present namespace.
        : name.Space.Length == 0 && space.Length > 0 && names.ContainsKey($"{space}.{name.Simple}") ? $".{name.Simple}"
        : name.Full;

    private void Define(AvroType type, AvroName name, string enclosing)
    {
        _text
            .Add("{\"type\":")
            .Add(JsonText.Quoted(IsNormal && type.Kind == AvroKind.Record ? "record" : type.Keyword));
        Member("name", name.Simple);
        Member("namespace", name.Space == enclosing ? null : name.Space);
        Member("doc", IsNormal && type.Doc == "" ? null : type.Doc);
        switch (type.Kind)
        {
            case AvroKind.Record:
                JsonText.PrintList(_text.Add(",\"fields\":"), type.Fields.Values, field => Field(field, name.Space));
                break;
            case AvroKind.Enum:
                Strings("symbols", type.Symbols);
                Member("default", type.DefaultSymbol);
                break;
            default:
                _text.Add(",\"size\":").Add(type.Size.ToString(CultureInfo.InvariantCulture));
                break;
        }

        Properties(type.Properties);
        Aliases([
            .. Sorted(type.Aliases, alias => alias.Full)
                .Select(alias =>
                    alias.Space == name.Space ? alias.Simple
                    : alias.Space.Length == 0 ? $".{alias.Simple}"
                    : alias.Full
                ),
        ]);
        _text.Add("}");
    }

    private void Field(AvroField field, string space)
    {
        _text.Add("{\"name\":").Add(JsonText.Quoted(field.Name)).Add(",\"type\":");
        Print(field.Type, space);
        Member("doc", form == AvroForm.Meaning && field.Doc == "" ? null : field.Doc);
        if (field.HasDefault)
        {
            var value = IsNormal ? AvroDefaults.NormalOf(field.Default, field.Type, _budget) : field.Default;
            JsonText.Print(_text.Add(",\"default\":"), value, IsNormal);
        }

        Member("order", field.Order);
        Aliases([.. Sorted(field.Aliases, alias => alias)]);
        JsonText.PrintMembers(_text, field.Properties, IsNormal, first: ",");
        _text.Add("}");
    }

    private IEnumerable<T> Sorted<T>(IEnumerable<T> items, Func<T, string> key) =>
        IsNormal ? items.OrderBy(key, StringComparer.Ordinal) : items;

    private void Member(string key, string? value)
    {
        if (value is not null)
        {
            _text.Add($",\"{key}\":").Add(JsonText.Quoted(value));
        }
    }

    private void Aliases(IReadOnlyList<string> aliases)
    {
        if (aliases.Count > 0)
        {
            Strings("aliases", aliases);
        }
    }

    private void Strings(string key, IEnumerable<string> values) =>
        JsonText.PrintList(_text.Add($",\"{key}\":"), values, value => _text.Add(JsonText.Quoted(value)));

    /// <summary>In the normal form, a logical type stands before the other properties.</summary>
    private void Properties(IReadOnlyList<KeyValuePair<string, JsonNode?>> properties)
    {
        var logical = JsonText.StringOf(properties.FirstOrDefault(property => property.Key == "logicalType").Value);
        var groups = properties.ToLookup(property =>
            !IsNormal || logical is null ? Place.Other
            : property.Key == "logicalType" ? Place.Logical
            : logical != "decimal" || property.Key is not ("precision" or "scale") ? Place.Other
            : property.Key == "precision" || JsonText.Print(property.Value, sortsKeys: false) != "0" ? Place.Logical
            : form == AvroForm.Meaning ? Place.None
            : Place.Other
        );
        JsonText.PrintMembers(_text, groups[Place.Logical], IsNormal, first: ",");
        JsonText.PrintMembers(_text, groups[Place.Other], IsNormal, first: ",");
    }

    private enum Place
    {
        Logical,
        Other,
        None,
    }
}
