using System.Text;
using System.Text.RegularExpressions;
using FlyMQ.Records;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Tests;

/// <summary>Decodes and encodes for the tests. A value is what follows the schema's id in a record.</summary>
internal static class Codecs
{
    public static ValueCodec Of(SchemaFormat format, string text) => Of(Some.Exactly(format, text));

    public static ValueCodec Of(ParsedSchema schema) =>
        ValueCodec.Of(schema, pattern =>
            pattern.Contains(@"\p", StringComparison.Ordinal)
                ? null
                : new(pattern.Length, text => Regex.IsMatch(text, pattern, RegexOptions.None, TimeSpan.FromMinutes(1)))
        );

    public static string Decode(this ValueCodec codec, byte[] value) =>
        Encoding.UTF8.GetString(codec.Decode(new EncodedValue { Payload = value }, new ValueWork()));

    public static byte[] Encode(this ValueCodec codec, string json, string? message = null)
    {
        var (indexes, payload) = codec.Encode(Encoding.UTF8.GetBytes(json), message, new ValueWork());
        return [.. indexes, .. payload];
    }

    /// <summary>Null if the value passes the check.</summary>
    public static string? ProblemOf(this ValueCodec codec, byte[] value) =>
        RefusalOf(() => codec.Check(new EncodedValue { Payload = value }, new ValueWork()));

    /// <summary>Null if there is none. Any other exception fails the test.</summary>
    public static string? RefusalOf(Action work)
    {
        try
        {
            work();
            return null;
        }
        catch (ValueException error)
        {
            return error.Message;
        }
    }

    public static byte[] Hex(string digits) => Convert.FromHexString(digits.Replace(" ", "", StringComparison.Ordinal));
}
