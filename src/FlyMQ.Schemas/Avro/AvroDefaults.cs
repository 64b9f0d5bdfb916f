using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace FlyMQ.Schemas.Avro;

/// <summary>The defaults of fields, as Java's Avro takes and writes them. It asks less of an enum and a fixed than the specification does.</summary>
internal static class AvroDefaults
{
    /// <summary>Only the default itself may be a number in quotes, and no value within it.</summary>
    public static bool Fits(AvroField field, Budget budget) =>
        RealOf(field.Default, field.Type) is not null || Fits(field.Default, field.Type, budget);

    /// <summary>A copy in which each float and double has one spelling.</summary>
    public static JsonNode? NormalOf(JsonNode? value, AvroType? type, Budget budget)
    {
        budget.Spend();
        return (type?.Kind, value) switch
        {
            (AvroKind.Union, _) => NormalOf(
                value,
                type!.Branches.Values.FirstOrDefault(branch => Fits(value, branch, budget)),
                budget
            ),
            (AvroKind.Array, JsonArray items) => new JsonArray([
                .. items.Select(item => NormalOf(item, type!.Element, budget)),
            ]),
            (AvroKind.Map or AvroKind.Record, JsonObject members) => new JsonObject(
                members.Select(member =>
                    KeyValuePair.Create(
                        member.Key,
                        NormalOf(member.Value, type!.Element ?? type.Fields.GetValueOrDefault(member.Key)?.Type, budget)
                    )
                )
            ),
            _ when RealOf(value, type) is { } real => JsonNode.Parse(SpellingOf(real)),
            _ => value?.DeepClone(),
        };
    }

    private static bool Fits(JsonNode? value, AvroType type, Budget budget)
    {
        budget.Spend();
        var kind = JsonText.KindOf(value);
        return type.Kind switch
        {
            AvroKind.Null => kind == JsonValueKind.Null,
            AvroKind.Boolean => kind is JsonValueKind.True or JsonValueKind.False,
            AvroKind.Int => kind == JsonValueKind.Number && value!.AsValue().TryGetValue(out int _),
            AvroKind.Long => kind == JsonValueKind.Number && value!.AsValue().TryGetValue(out long _),
            AvroKind.Float or AvroKind.Double => kind == JsonValueKind.Number
                || (JsonText.StringOf(value) is { } text && budget.Spend(text) is "NaN" or "Infinity" or "-Infinity"),
            AvroKind.String or AvroKind.Bytes or AvroKind.Fixed or AvroKind.Enum => kind == JsonValueKind.String,
            AvroKind.Array => value is JsonArray items && items.All(item => Fits(item, type.Element!, budget)),
            AvroKind.Map => value is JsonObject map && map.All(entry => Fits(entry.Value, type.Element!, budget)),
            AvroKind.Union => type.Branches.Values.Any(branch => Fits(value, branch, budget)),
            _ => value is JsonObject record
                && type.Fields.Values.All(field =>
                    record.TryGetPropertyValue(budget.Spend(field.Name), out var member)
                        ? Fits(member, field.Type, budget)
                        : field.HasDefault
                ),
        };
    }

    /// <summary>The shortest digits that give the same float or double; null if the type or the value is neither.</summary>
    private static string? RealOf(JsonNode? value, AvroType? type) =>
        type?.Kind is AvroKind.Float or AvroKind.Double
        && double.TryParse(
            JsonText.KindOf(value) == JsonValueKind.Number
                ? JsonText.DigitsOf(value!)
                : JsonText.StringOf(value)?.Trim().TrimEnd('f', 'F', 'd', 'D'),
            NumberStyles.Float,
            CultureInfo.InvariantCulture,
            out var real
        )
            ? type.Kind == AvroKind.Float
                ? ((float)real).ToString("R", CultureInfo.InvariantCulture)
                : real.ToString("R", CultureInfo.InvariantCulture)
            : null;

    /// <summary>Java always writes a fraction, and an exponent outside 0.001 to 10 million.</summary>
    private static string SpellingOf(string real)
    {
        if (!char.IsAsciiDigit(real[^1]))
        {
            return JsonText.Quoted(real);
        }

        var parts = real.TrimStart('-').Split('E');
        var digits = parts[0].Replace(".", "", StringComparison.Ordinal);
        var significant = digits.Trim('0');
        var exponent =
            (parts is [_, var power] ? int.Parse(power, CultureInfo.InvariantCulture) : 0)
            + (parts[0].Split('.')[0].Length - 1)
            - (digits.Length - digits.TrimStart('0').Length);
        return significant.Length == 0 || exponent is >= -3 and < 7
            ? real + (real.Contains('.', StringComparison.Ordinal) ? "" : ".0")
            : FormattableString.Invariant(
                $"{(real[0] == '-' ? "-" : "")}{significant[0]}.{significant[1..].PadRight(1, '0')}E{exponent}"
            );
    }
}
