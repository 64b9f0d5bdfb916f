using System.Runtime.InteropServices;
using System.Text.Json;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Json;

/// <summary>The type of a value, and its equality, as JSON Schema has them.</summary>
internal static class JsonValues
{
    private static readonly JsonDocumentOptions Listed = new() { MaxDepth = SchemaLimits.MaxDepth + 1 };

    public static JsonTypes TypeOf(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Null => JsonTypes.Null,
            JsonValueKind.String => JsonTypes.String,
            JsonValueKind.Array => JsonTypes.Array,
            JsonValueKind.Object => JsonTypes.Object,
            JsonValueKind.Number => !JsonMarshal.GetRawUtf8Value(value).ContainsAny(".eE"u8)
            || (NumberOf(value) is var number && number.IsInteger && double.IsInteger(number.Rough))
                ? JsonTypes.Integer
                : JsonTypes.Fraction,
            _ => JsonTypes.Boolean,
        };

    public static JsonNumber NumberOf(JsonElement value) => JsonNumber.Parse(value.GetRawText());

    /// <param name="listed">See <see cref="Keywords.Values"/>. Numbers within its arrays and objects are as they were written.</param>
    public static bool IsAmong(JsonElement value, IReadOnlyDictionary<string, JsonTypes> listed, ValueWork work)
    {
        var key = KeyOf(value, work);
        return listed.ContainsKey(key)
            || (
                key is ['[' or '{', ..]
                && listed.Keys.Any(other =>
                    work.Spend(other)[0] == key[0] && KeyOf(JsonElement.Parse(other, Listed), work) == key
                )
            );
    }

    /// <summary>A text that is the same for equal values.</summary>
    public static string KeyOf(JsonElement value, ValueWork work)
    {
        work.RequireStack();
        work.Spend(2);
        work.SpendOnScalar(value);
        return work.Spend(
            value.ValueKind switch
            {
                JsonValueKind.Number => NumberOf(value).ToString(),
                JsonValueKind.String => JsonText.Quoted(value.GetString()!),
                JsonValueKind.Array =>
                    $"[{string.Join(',', value.EnumerateArray().Select(item => KeyOf(item, work)))}]",
                JsonValueKind.Object => $"{{{string.Join(',', MembersOf(value, work))}}}",
                _ => value.GetRawText(),
            }
        );
    }

    private static IEnumerable<string> MembersOf(JsonElement value, ValueWork work) =>
        value
            .EnumerateObject()
            .Select(member => (member.Name, member.Value))
            .OrderBy(member => member.Name, StringComparer.Ordinal)
            .Select(member => $"{JsonText.Quoted(member.Name)}:{KeyOf(member.Value, work)}");
}
