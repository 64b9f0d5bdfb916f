using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json.Nodes;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Avro;

/// <summary>A logical type whose values people cannot read in their plain form, or can get wrong in it.</summary>
public abstract record AvroLogicalType
{
    /// <summary>Null for any other, and for one that is not valid. The specification has those ignored.</summary>
    public static AvroLogicalType? Of(AvroKind kind, IReadOnlyList<KeyValuePair<string, JsonNode?>> properties)
    {
        JsonNode? Property(string name) => properties.FirstOrDefault(property => property.Key == name).Value;
        int? Count(string name) => Property(name) is JsonValue value && value.TryGetValue(out int n) ? n : null;
        var name = properties.Count == 0 ? null : JsonText.StringOf(Property("logicalType"));
        return (kind, name) switch
        {
            (AvroKind.String, "uuid") => new AvroUuid(),
            (AvroKind.Int, "date") => new AvroTime(name, AvroTime.NanosOfDay),
            (AvroKind.Long, "timestamp-millis" or "local-timestamp-millis") => new AvroTime(name, 1_000_000),
            (AvroKind.Long, "timestamp-micros" or "local-timestamp-micros") => new AvroTime(name, 1000),
            (AvroKind.Long, "timestamp-nanos" or "local-timestamp-nanos") => new AvroTime(name, 1),
            (AvroKind.Bytes or AvroKind.Fixed, "decimal")
                when Count("precision") is > 0 and <= AvroDecimal.MaxDigits and var precision
                    && (Count("scale") ?? 0) is >= 0 and var scale
                    && scale <= precision => new AvroDecimal(precision, scale),
            _ => null,
        };
    }
}

/// <summary>Deserializers fail at any other string.</summary>
public sealed record AvroUuid : AvroLogicalType
{
    public static bool Accepts(string text) => text.Length == 36 && Guid.TryParseExact(text, "D", out _);

    public override string ToString() => $"uuid, such as \"{Guid.Empty}\"";
}

/// <summary>A date or a timestamp, which counts units since 1970.</summary>
public sealed record AvroTime(string Name, long NanosOfUnit) : AvroLogicalType
{
    public const long NanosOfDay = 86_400L * Instants.NanosOfSecond;

    private const string Midnight = "T00:00:00";

    private const long SecondsTo2100 = 4_102_444_800;

    private static readonly string[] CompactDates =
    [
        "yyyyMM",
        "yyyyMMdd",
        "yyyyMMddHH",
        "yyyyMMddHHmm",
        "yyyyMMddHHmmss",
        "yyyyMMddHHmmssfff",
        "yyMMdd",
        "yyMMddHHmm",
        "yyMMddHHmmss",
        "ddMMyy",
        "MMddyy",
        "ddMMyyyy",
        "MMddyyyy",
    ];

    private static readonly long[] NanosOfUnits = [Instants.NanosOfSecond, 1_000_000, 1000, 1];

    private string Unit => IsDate ? "days" : $"{Name[(Name.LastIndexOf('-') + 1)..^1]}seconds";

    private bool IsDate => NanosOfUnit == NanosOfDay;

    private bool IsLocal => IsDate || Name.StartsWith("local", StringComparison.Ordinal);

    /// <summary>Outside the years 1 to 9999 it is null, or the number with its unit if that would be refused alone.</summary>
    public string? Print(long units) =>
        Instants.Print((Int128)units * NanosOfUnit, IsLocal)?[..^(IsDate ? Midnight.Length : 0)]
        ?? (LooksLikeOtherTime(units) ? string.Create(CultureInfo.InvariantCulture, $"{units} {Unit}") : null);

    /// <summary>Null if the text is neither a time nor a number with its unit, or is more exact than the unit.</summary>
    public long? Parse(string? text)
    {
        if (text?.Split(' ', 2) is [var digits, var unit] && unit == Unit)
        {
            return long.TryParse(digits, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
                ? number
                : null;
        }

        return
            Instants.Parse(IsDate ? text + Midnight : text, IsLocal) is { } nanos
            && Int128.DivRem(nanos, NanosOfUnit) is var (units, rest)
            && rest == 0
            && units == (long)units
            ? (long)units
            : null;
    }

    /// <summary>
    /// Whether a number is more likely a date like 20270108, or a time of 2001 to 2099 in another unit. In this unit it
    /// would be in the last century, or in a far future.
    /// </summary>
    public bool LooksLikeOtherTime(long number)
    {
        var digits = number.ToString(CultureInfo.InvariantCulture);
        foreach (var format in CompactDates)
        {
            if (
                format.Length == digits.Length
                && DateTime.TryParseExact(
                    digits,
                    format,
                    CultureInfo.InvariantCulture,
                    DateTimeStyles.None,
                    out var date
                )
                && date.Year is >= 1900 and < 2100
            )
            {
                return true;
            }
        }

        // The largest int often stands for "never".
        return number != int.MaxValue
            && Array.Exists(NanosOfUnits, unit =>
                unit != NanosOfUnit && number / (Instants.NanosOfSecond / unit) is >= 1_000_000_000 and < SecondsTo2100
            );
    }

    public override string ToString() =>
        $"{Name}, such as \"{Print(0)}\" or a number of {Unit} since 1970 (as \"N {Unit}\" if it looks like another time)";
}

/// <summary>A whole number in two's complement, the highest byte first, of which the last digits are a fraction.</summary>
public sealed record AvroDecimal(int Precision, int Scale) : AvroLogicalType
{
    /// <summary>Converting a number takes the square of its length. PostgreSQL's columns have as many at most.</summary>
    public const int MaxDigits = 1000;

    private const int MaxBytes = 512;

    /// <returns>A number of JSON, with all its digits.</returns>
    public byte[] Print(ReadOnlySpan<byte> bytes, ValueWork work)
    {
        work.Spend(bytes.Length);
        var number =
            bytes.Length <= MaxBytes
                ? new BigInteger(bytes, isBigEndian: true)
                : throw work.Refusal($"a decimal has more than {MaxBytes} bytes");
        var digits = BigInteger.Abs(number).ToString(CultureInfo.InvariantCulture).PadLeft(Scale + 1, '0');
        return Encoding.ASCII.GetBytes(
            $"{(number.Sign < 0 ? "-" : "")}{digits[..^Scale]}{(Scale > 0 ? "." : "")}{digits[^Scale..]}"
        );
    }

    /// <param name="size">That of a fixed; 0 for as few bytes as are needed.</param>
    /// <returns>Null if the text is no number, or if it would have to be rounded.</returns>
    public byte[]? Parse(string? text, int size, ValueWork work)
    {
        var (mantissa, exponent) = text?.Split('e', 'E') switch
        {
            [var alone] => (alone, (short)0),
            [var first, var power] when short.TryParse(power, CultureInfo.InvariantCulture, out var n) => (first, n),
            _ => ("", (short)0),
        };
        var parts = (mantissa.StartsWith('-') ? mantissa[1..] : mantissa).Split('.', 2);
        var all = string.Concat(parts);
        var digits = all.Trim('0');
        var zeros =
            digits.Length == 0
                ? 0
                : all.Length - all.TrimEnd('0').Length + exponent + Scale - (parts is [_, var part] ? part.Length : 0);
        if (
            all.Length == 0
            || !all.All(char.IsAsciiDigit)
            || zeros < 0
            || digits.Length + zeros > Precision
            || size > MaxBytes
        )
        {
            return null;
        }

        work.Spend(digits.Length + zeros + size);
        var number = BigInteger.Parse($"0{digits}{new string('0', zeros)}", CultureInfo.InvariantCulture);
        var bytes = (mantissa.StartsWith('-') ? -number : number).ToByteArray(isBigEndian: true);
        return [.. Enumerable.Repeat((byte)(bytes[0] < 0x80 ? 0 : 0xFF), Math.Max(0, size - bytes.Length)), .. bytes];
    }

    public override string ToString() => $"decimal of {Precision} digits, {Scale} of them after the point";
}
