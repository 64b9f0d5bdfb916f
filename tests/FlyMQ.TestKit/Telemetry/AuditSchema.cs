using System.Text.Json;
using System.Text.RegularExpressions;

namespace FlyMQ.TestKit.Telemetry;

/// <summary>Holds lines against <c>docs/audit-event.schema.json</c>. Knows the keywords that the schema uses, and fails for any other.</summary>
internal static class AuditSchema
{
    private static readonly JsonElement Schema = JsonDocument.Parse(File.ReadAllText(Path.Combine(Repository.Root, "docs", "audit-event.schema.json"))).RootElement;

    public static void Check(string line)
    {
        using var json = JsonDocument.Parse(line);
        Check(json.RootElement, Schema, "");
    }

    private static void Check(JsonElement value, JsonElement schema, string at)
    {
        foreach (var rule in schema.EnumerateObject())
        {
            switch (rule.Name)
            {
                case "$schema" or "title" or "description" or "required" or "properties" or "items":
                    break;
                case "type":
                    var types = rule.Value.ValueKind == JsonValueKind.Array ? [.. rule.Value.EnumerateArray().Select(t => t.GetString()!)] : new[] { rule.Value.GetString()! };
                    Assert.True(types.Contains(TypeOf(value)), $"{at} is a {TypeOf(value)}: {value}");
                    break;
                case "enum":
                    Assert.True(rule.Value.EnumerateArray().Any(v => v.GetString() == value.GetString()), $"{at} may not be {value}");
                    break;
                case "pattern":
                    Assert.Matches(new Regex(rule.Value.GetString()!), value.GetString());
                    break;
                case "maxLength":
                    Assert.True(value.ValueKind == JsonValueKind.Null || value.GetString()!.Length <= rule.Value.GetInt32(), $"{at} is too long");
                    break;
                case "minimum":
                    Assert.True(value.GetInt64() >= rule.Value.GetInt64(), $"{at} is too small: {value}");
                    break;
                case "additionalProperties":
                    Assert.False(rule.Value.GetBoolean());
                    break;
                default:
                    Assert.Fail($"This test does not know the keyword {rule.Name}.");
                    break;
            }
        }

        if (value.ValueKind == JsonValueKind.Object)
        {
            var known = schema.GetProperty("properties");
            foreach (var property in value.EnumerateObject())
            {
                Assert.True(known.TryGetProperty(property.Name, out var inner), $"{at}.{property.Name} is not in the schema");
                Check(property.Value, inner, $"{at}.{property.Name}");
            }

            if (schema.TryGetProperty("required", out var required))
            {
                Assert.All(required.EnumerateArray(), name => Assert.True(value.TryGetProperty(name.GetString()!, out _), $"{at}.{name} is missing"));
            }
        }
        else if (value.ValueKind == JsonValueKind.Array)
        {
            foreach (var item in value.EnumerateArray())
            {
                Check(item, schema.GetProperty("items"), at + "[]");
            }
        }
    }

    private static string TypeOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Number when value.TryGetInt64(out _) => "integer",
        JsonValueKind.True or JsonValueKind.False => "boolean",
        var kind => kind.ToString().ToLowerInvariant(),
    };
}
