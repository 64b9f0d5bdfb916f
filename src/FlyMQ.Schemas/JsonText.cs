using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace FlyMQ.Schemas;

/// <summary>Reads JSON within the limits of a schema, and prints it without spaces.</summary>
public static class JsonText
{
    private static readonly JsonReaderOptions Scanning = new()
    {
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = SchemaLimits.MaxDepth + 1,
    };

    private static readonly JsonDocumentOptions Parsing = new()
    {
        CommentHandling = JsonCommentHandling.Skip,
        MaxDepth = SchemaLimits.MaxDepth + 1,
        AllowDuplicateProperties = false,
    };

    /// <returns>Null for JSON's null.</returns>
    /// <exception cref="SchemaException">The text is no JSON, or is past a limit.</exception>
    public static JsonNode? Parse(string text, Budget budget)
    {
        var bytes = Encoding.UTF8.GetBytes(text.TrimStart('\uFEFF'));
        try
        {
            Scan(bytes, budget);
            return JsonNode.Parse(bytes, documentOptions: Parsing);
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            // The framework counts lines from 0, and editors from 1.
            var place = error is JsonException { LineNumber: { } line } ? $" in line {line + 1}" : "";
            throw new SchemaException($"The text is no JSON{place}. {Protocol.JsonMistakes.Explain(error)}");
        }
    }

    /// <summary>The string that a node is; null if it is something else.</summary>
    public static string? StringOf(JsonNode? node) =>
        node?.GetValueKind() == JsonValueKind.String ? node.GetValue<string>() : null;

    public static JsonValueKind KindOf(JsonNode? node) => node?.GetValueKind() ?? JsonValueKind.Null;

    /// <summary>A number as it was written.</summary>
    public static string DigitsOf(JsonNode number) => number.GetValue<JsonElement>().GetRawText();

    public static string Print(JsonNode? node, bool sortsKeys)
    {
        var text = new PrintedText();
        Print(text, node, sortsKeys);
        return text.Finish();
    }

    public static void Print(PrintedText text, JsonNode? node, bool sortsKeys)
    {
        switch (node)
        {
            case JsonObject members:
                text.Add("{");
                PrintMembers(text, members, sortsKeys, first: "");
                text.Add("}");
                break;
            case JsonArray items:
                PrintList(text, items, item => Print(text, item, sortsKeys));
                break;
            default:
                text.Add(
                    KindOf(node) switch
                    {
                        JsonValueKind.String => Quoted(node!.GetValue<string>()),
                        JsonValueKind.Number => DigitsOf(node!),
                        JsonValueKind.True => "true",
                        JsonValueKind.False => "false",
                        _ => "null",
                    }
                );
                break;
        }
    }

    /// <param name="first">Stands before the first member.</param>
    public static void PrintMembers(
        PrintedText text,
        IEnumerable<KeyValuePair<string, JsonNode?>> members,
        bool sortsKeys,
        string first
    )
    {
        var separator = first;
        foreach (var (key, value) in sortsKeys ? members.OrderBy(m => m.Key, StringComparer.Ordinal) : members)
        {
            Print(text.Add(separator).Add(Quoted(key)).Add(":"), value, sortsKeys);
            separator = ",";
        }
    }

    public static void PrintList<T>(PrintedText text, IEnumerable<T> items, Action<T> print)
    {
        text.Add("[");
        var separator = "";
        foreach (var item in items)
        {
            text.Add(separator);
            print(item);
            separator = ",";
        }

        text.Add("]");
    }

    /// <summary>Escapes only what JSON demands. The framework's encoders follow Unicode's tables, which change between releases.</summary>
    public static string Quoted(string value)
    {
        var quoted = new StringBuilder(value.Length + 2).Append('"');
        foreach (var letter in value)
        {
            _ = letter switch
            {
                '"' or '\\' => quoted.Append('\\').Append(letter),
                '\b' => quoted.Append("\\b"),
                '\f' => quoted.Append("\\f"),
                '\n' => quoted.Append("\\n"),
                '\r' => quoted.Append("\\r"),
                '\t' => quoted.Append("\\t"),
                < ' ' => quoted.Append(CultureInfo.InvariantCulture, $"\\u{(int)letter:X4}"),
                _ => quoted.Append(letter),
            };
        }

        return quoted.Append('"').ToString();
    }

    private static void Scan(ReadOnlySpan<byte> bytes, Budget budget)
    {
        var reader = new Utf8JsonReader(bytes, Scanning);
        while (reader.Read())
        {
            budget.SpendToken();
            if (reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray)
            {
                SchemaLimits.RequireDepth(reader.CurrentDepth + 1);
            }
            else if (reader.ValueIsEscaped)
            {
                // It throws for half a surrogate pair. The parser would leave that to whoever first reads the string.
                _ = reader.GetString();
            }
        }
    }
}
