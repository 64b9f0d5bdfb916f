using System.Text.Json.Nodes;

namespace FlyMQ.Schemas.Reading;

/// <summary>Tells the format of a text that somebody has written without naming it.</summary>
public static class FormatDetection
{
    /// <returns>Null if Avro and JSON Schema can both have this text, such as <c>{"type": "string"}</c>.</returns>
    /// <exception cref="SchemaException">It begins like JSON and is none, or is a registry's answer.</exception>
    public static SchemaFormat? Of(string text)
    {
        var start = WithoutLeadingComments(text);
        if (start.StartsWith("```", StringComparison.Ordinal))
        {
            throw new SchemaException("The text begins with Markdown's ```. Remove that line, and the last one.");
        }

        if (start is not ['{' or '[' or '"', ..])
        {
            return SchemaFormat.Protobuf;
        }

        if (JsonText.Parse(text, Budget.ToParse()) is not JsonObject schema)
        {
            return SchemaFormat.Avro;
        }

        // As a JSON Schema it would be valid, and would accept every record.
        if (
            JsonText.StringOf(schema["schema"]) is not null
            && !schema.ContainsKey("type")
            && !schema.ContainsKey("$schema")
        )
        {
            throw new SchemaException(
                "This is a request to a registry, or its answer. The schema is the string in its field \"schema\"."
            );
        }

        return JsonText.StringOf(schema["type"]) switch
        {
            "record" or "enum" or "fixed" or "map" or "int" or "long" or "float" or "double" or "bytes" =>
                SchemaFormat.Avro,
            _ when schema["fields"] is JsonArray => SchemaFormat.Avro,
            "object" or "integer" or "number" => SchemaFormat.Json,
            _ when schema.Any(member => member.Key is ['$', ..] or "properties" or "oneOf" or "anyOf" or "allOf") =>
                SchemaFormat.Json,
            _ => null,
        };
    }

    private static ReadOnlySpan<char> WithoutLeadingComments(ReadOnlySpan<char> text)
    {
        text = text.TrimStart('\uFEFF').TrimStart();
        while (text is ['/', '/' or '*', .. var rest])
        {
            var end = text[1] == '/' ? "\n" : "*/";
            text = rest.IndexOf(end) is var at and >= 0 ? rest[(at + end.Length)..].TrimStart() : [];
        }

        return text;
    }
}
