using System.Buffers.Text;
using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace FlyMQ.Schemas.Values;

/// <summary>Reads a value in JSON within the limits, and its parts as the encoders want them.</summary>
internal static class JsonInput
{
    private const int MaxQuotedChars = 40;

    /// <summary>The most significant digits that the exact value of a double has.</summary>
    private const int MaxExactDigits = 767;

    private static readonly JsonReaderOptions Scanning = new() { MaxDepth = SchemaLimits.MaxDepth + 1 };

    private static readonly JsonDocumentOptions Parsing = new()
    {
        MaxDepth = SchemaLimits.MaxDepth + 1,
        AllowDuplicateProperties = false,
    };

    /// <summary>Dispose the document before its bytes change. All of its strings can be read.</summary>
    public static JsonDocument Parse(ReadOnlyMemory<byte> json, ValueWork work)
    {
        work.Output.Begin(isMuted: true);
        Copy(json.Span, work);
        try
        {
            return JsonDocument.Parse(json, Parsing);
        }
        catch (JsonException error)
        {
            throw NoJson(error, work);
        }
    }

    /// <summary>Writes JSON to the work's output, without its spaces and its needless escapes.</summary>
    public static void Copy(ReadOnlySpan<byte> json, ValueWork work)
    {
        work.Spend(json.Length / ValueWork.BytesOfStep);
        if (!Utf8.IsValid(json))
        {
            throw work.Refusal("it is not UTF-8, and so no JSON");
        }

        try
        {
            var reader = new Utf8JsonReader(json, Scanning);
            for (var tokens = 1; reader.Read(); tokens++)
            {
                work.Spend();
                if (tokens > ValueWork.MaxParts)
                {
                    throw work.Refusal($"it has more than {ValueWork.MaxParts} tokens");
                }

                CopyToken(ref reader, work);
            }
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            throw NoJson(error, work);
        }
    }

    /// <summary>A value for a message.</summary>
    public static string Describe(JsonElement value) =>
        value.ValueKind switch
        {
            JsonValueKind.Object => "an object",
            JsonValueKind.Array => "an array",
            _ when value.GetRawText() is { Length: <= MaxQuotedChars } text => text,
            JsonValueKind.String => "a long string",
            _ => "a long number",
        };

    /// <summary>Some programs write 12 as 12.0, and those for browsers write long numbers as strings.</summary>
    /// <returns>Null unless it is a whole number within the type's range.</returns>
    public static T? IntegerOf<T>(JsonElement value)
        where T : struct, IBinaryInteger<T> =>
        DigitsOf(value) is { Length: <= 64 } digits
        && T.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            ? number
            : null;

    /// <param name="mayRound">Takes a number whose digits the type cannot hold.</param>
    /// <returns>Null unless it is a number that the type holds, or "NaN", "Infinity" or "-Infinity".</returns>
    public static T? RealOf<T>(JsonElement value, bool mayRound = false)
        where T : struct, IFloatingPointIeee754<T> =>
        DigitsOf(value) is { } digits
        && T.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
        && (T.IsFinite(number) ? mayRound || HasDigits(number, digits) : digits is "NaN" or "Infinity" or "-Infinity")
            ? number
            : null;

    /// <summary>The end of a refusal: what the type would make of a number. Empty for any other value.</summary>
    public static string RoundingOf<T>(JsonElement value)
        where T : struct, IFloatingPointIeee754<T> =>
        RealOf<T>(value, mayRound: true) is { } number
            ? $", because it would be rounded to {number.ToString("R", CultureInfo.InvariantCulture)}"
            : "";

    /// <returns>Null unless it is a string in base64, in either alphabet.</returns>
    public static byte[]? BytesOf(JsonElement value) =>
        TextOf(value)?.Replace('+', '-').Replace('/', '_') is { } text && Base64Url.IsValid(text)
            ? Base64Url.DecodeFromChars(text)
            : null;

    /// <returns>Null unless it is a string.</returns>
    public static string? TextOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.String ? value.GetString() : null;

    /// <summary>The text of a number or of a string; null for anything else.</summary>
    public static string? DigitsOf(JsonElement value) =>
        value.ValueKind == JsonValueKind.Number ? value.GetRawText() : TextOf(value);

    // Programs write the shortest digits of a number, or a fixed count of its exact ones, as in 0.10000000000000001.
    private static bool HasDigits<T>(T number, string text)
        where T : struct, IFloatingPointIeee754<T>
    {
        var digits = SignificantOf(text);
        return digits == SignificantOf(number.ToString("R", CultureInfo.InvariantCulture))
            || (
                digits.Length <= MaxExactDigits
                && digits == SignificantOf(number.ToString($"E{digits.Length - 1}", CultureInfo.InvariantCulture))
            );
    }

    private static string SignificantOf(string number) =>
        string.Concat(number.TakeWhile(character => character is not ('e' or 'E')).Where(char.IsAsciiDigit)).Trim('0');

    private static void CopyToken(ref Utf8JsonReader reader, ValueWork work)
    {
        var output = work.Output;
        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject
            or JsonTokenType.StartArray when reader.CurrentDepth == SchemaLimits.MaxDepth:
                throw work.TooDeep();
            case JsonTokenType.StartObject:
                output.OpenObject();
                break;
            case JsonTokenType.StartArray:
                output.OpenArray();
                break;
            case JsonTokenType.EndObject:
                output.CloseObject();
                break;
            case JsonTokenType.EndArray:
                output.CloseArray();
                break;
            case JsonTokenType.String or JsonTokenType.PropertyName:
                // Reading the string throws for half a surrogate pair.
                output.Text(reader.ValueIsEscaped ? Encoding.UTF8.GetBytes(reader.GetString()!) : reader.ValueSpan);
                if (reader.TokenType == JsonTokenType.PropertyName)
                {
                    output.EndName();
                }

                break;
            default:
                output.Raw(reader.ValueSpan);
                break;
        }
    }

    // The reader counts lines from 0, and has advice for programmers.
    private static ValueException NoJson(Exception error, ValueWork work)
    {
        var reason = Protocol.JsonMistakes.Explain(error);
        return work.Refusal($"it is no JSON ({SchemaException.Quote(reason.TrimEnd('.'))[1..^1]})");
    }
}
