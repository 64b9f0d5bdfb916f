using System.Text;
using System.Text.Json.Nodes;

namespace FlyMQ.Schemas.Reading;

/// <summary>Lays a schema out in lines for people. The lines are the same schema, so they can be registered again.</summary>
public sealed class SchemaLayout
{
    /// <summary>An object or list that is no longer stays on one line, as a field of Avro mostly does.</summary>
    private const int Width = 90;

    /// <summary>Deeper levels are not indented further, so that the text stays within some times its size.</summary>
    private const int MaxLevels = 16;

    private readonly List<string> _lines = [];

    /// <exception cref="SchemaException">The format is written as JSON, and the text is none.</exception>
    public static IReadOnlyList<string> LinesOf(SchemaFormat format, string text)
    {
        if (format == SchemaFormat.Protobuf)
        {
            return [.. text.TrimEnd().Split('\n').Select(line => line.TrimEnd('\r'))];
        }

        var layout = new SchemaLayout();
        layout.Add(JsonText.Parse(text, Budget.ToParse()), level: 0, label: "", end: "");
        return layout._lines;
    }

    private static List<(string Label, JsonNode? Value)> PartsOf(JsonNode? node, int most) =>
        node switch
        {
            JsonObject members =>
            [
                .. members.Take(most).Select(member => ($"{JsonText.Quoted(member.Key)}: ", member.Value)),
            ],
            JsonArray items => [.. items.Take(most).Select(item => ("", item))],
            _ => [],
        };

    private static (char Open, char Close) BracketsOf(JsonNode node) => node is JsonObject ? ('{', '}') : ('[', ']');

    /// <summary>Gives up as soon as the line is too long.</summary>
    private static bool TryWriteLine(StringBuilder line, JsonNode? node)
    {
        if (node is not (JsonObject or JsonArray))
        {
            return line.Append(JsonText.Print(node, sortsKeys: false)).Length <= Width;
        }

        line.Append(BracketsOf(node).Open);
        foreach (var (index, (label, value)) in PartsOf(node, most: Width).Index())
        {
            if (line.Append(index == 0 ? "" : ", ").Append(label).Length > Width || !TryWriteLine(line, value))
            {
                return false;
            }
        }

        return line.Append(BracketsOf(node).Close).Length <= Width;
    }

    /// <summary>Fields get a line each however short they are, so that a comparison shows the one that has changed.</summary>
    private static bool ListsFields(JsonNode node, string label) =>
        label is "\"fields\": " or "\"properties\": "
        || (node is JsonObject members && (members.ContainsKey("fields") || members.ContainsKey("properties")));

    private void Add(JsonNode? node, int level, string label, string end)
    {
        var (indent, line) = (new string(' ', 2 * Math.Min(level, MaxLevels)), new StringBuilder());
        if (node is not (JsonObject { Count: > 0 } or JsonArray { Count: > 0 }))
        {
            _lines.Add($"{indent}{label}{JsonText.Print(node, sortsKeys: false)}{end}");
        }
        else if (!ListsFields(node, label) && TryWriteLine(line, node))
        {
            _lines.Add($"{indent}{label}{line}{end}");
        }
        else
        {
            var parts = PartsOf(node, most: int.MaxValue);
            _lines.Add($"{indent}{label}{BracketsOf(node).Open}");
            foreach (var (index, part) in parts.Index())
            {
                Add(part.Value, level + 1, part.Label, index == parts.Count - 1 ? "" : ",");
            }

            _lines.Add($"{indent}{BracketsOf(node).Close}{end}");
        }
    }
}
