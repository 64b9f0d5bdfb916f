using System.Globalization;
using System.Text;
using System.Text.Json;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Admin.Browsing;

/// <summary>
/// A condition on a field of a value in JSON, such as <c>customer.name=anna</c> or <c>items[0].price&gt;=10</c>. An
/// array without an index stands for each of its elements, and one match is enough.
/// </summary>
internal sealed class JsonField
{
    public const string Accepted =
        "a path like customer.name or items[0].price, alone or with = != ~ < <= > >= and a value";

    /// <summary>The serializers of a schema registry write a zero and the schema's id before the JSON.</summary>
    private const int SchemaIdBytes = 5;

    private static readonly string[] Operators = ["!=", "<=", ">=", "=", "~", "<", ">"];

    private readonly byte[] _path;
    private readonly string? _operator;
    private readonly string _operand;
    private readonly Int128? _time;
    private readonly StringComparison _comparison;

    /// <exception cref="FormatException">The text is no condition.</exception>
    public JsonField(string condition, StringComparison comparison)
    {
        var end = condition.AsSpan().IndexOfAny("!=<>~") is >= 0 and var found ? found : condition.Length;
        var path = condition[..end].Trim();
        _operator = Array.Find(Operators, o => condition.AsSpan(end).StartsWith(o));
        _operand = condition[(end + (_operator?.Length ?? 0))..];
        // Who writes a space before the operator writes one after it too.
        _operand = condition.AsSpan(0, end).EndsWith(' ') ? _operand.Trim(' ') : _operand;
        path = path is ['$', '.' or '[', ..] ? path[1..] : path;
        _path = Encoding.UTF8.GetBytes(path is ['.' or '[', ..] ? path : $".{path}");
        _comparison = comparison;
        if (path.Length == 0 || (_operator is null && end < condition.Length) || path.Split('[').Skip(1).Any(IsNoIndex))
        {
            throw new FormatException("Its path cannot be read.");
        }

        if (_operator is "=" && _operand.StartsWith('='))
        {
            throw new FormatException("Compare with one equals sign. For a text that begins with one, use ~.");
        }

        if (_operator is "=" && (_operand is ['~', ..] || (_operand is ['<' or '>', .. var rest] && IsBound(rest))))
        {
            throw new FormatException(
                "Write the equals sign last, as in >=, and ~ alone. Put a text like that in double quotes."
            );
        }

        if (_operator is ['<' or '>', ..] && !IsBound(_operand))
        {
            throw new FormatException(
                $"{_operator} needs a number, or a time like 2026-01-02 or 2026-01-02T03:04:05Z."
            );
        }

        _time = TimeOf(_operand);

        static bool IsBound(string text) => Compare(text, text) is not null || TimeOf(text) is not null;

        static bool IsNoIndex(string part) =>
            part.Split(']') is not [var index, "" or ['.', ..]]
            || !int.TryParse(index, NumberStyles.None, CultureInfo.InvariantCulture, out _);
    }

    public bool Matches(ReadOnlySpan<byte> value)
    {
        value = value switch
        {
            [0xEF, 0xBB, 0xBF, ..] => value[3..],
            [0, ..] when value.Length > SchemaIdBytes => value[SchemaIdBytes..],
            _ => value,
        };
        // Most values that are no JSON end here, which is much cheaper than an exception.
        if (value.TrimStart(" \t\r\n"u8) is not [(byte)'{' or (byte)'[', ..])
        {
            return false;
        }

        try
        {
            var reader = new Utf8JsonReader(value, new JsonReaderOptions { MaxDepth = 256 });
            return reader.Read() && Matches(ref reader, _path);
        }
        catch (Exception error) when (error is JsonException or InvalidOperationException)
        {
            // A value that is no JSON has no fields.
            return false;
        }
    }

    /// <summary>The nanoseconds since 1970; null if it is no time. A date is its midnight, and the zone is UTC by default.</summary>
    private static Int128? TimeOf(string text) =>
        text is not [_, _, _, _, '-', ..] ? null
        : text.Length == "2026-01-02".Length ? Instants.Parse($"{text}T00:00:00", isLocal: true)
        : Instants.Parse(text, isLocal: false) ?? Instants.Parse(text, isLocal: true);

    /// <summary>Null unless both are numbers. Long ids differ in digits that a double drops.</summary>
    private static int? Compare(string one, string other)
    {
        var (style, invariant) = (NumberStyles.Float, CultureInfo.InvariantCulture);
        if (
            !double.TryParse(one, style, invariant, out var a)
            || !double.TryParse(other, style, invariant, out var b)
            || double.IsNaN(a)
            || double.IsNaN(b)
        )
        {
            return null;
        }

        return
            a == b
            && decimal.TryParse(one, style, invariant, out var x)
            && decimal.TryParse(other, style, invariant, out var y)
            ? x.CompareTo(y)
            : a.CompareTo(b);
    }

    /// <summary>Looks at the value that the reader is at. Without a match the reader is left at that value's end.</summary>
    private bool Matches(ref Utf8JsonReader reader, ReadOnlySpan<byte> path)
    {
        if (path.IsEmpty && _operator is null)
        {
            return true;
        }

        switch (reader.TokenType)
        {
            case JsonTokenType.StartObject:
                return MatchesProperty(ref reader, path);
            case JsonTokenType.StartArray:
                return MatchesElement(ref reader, path);
            default:
                var isText = reader.TokenType == JsonTokenType.String;
                return path.IsEmpty
                    && Holds(isText ? reader.GetString()! : Encoding.UTF8.GetString(reader.ValueSpan), isText);
        }
    }

    // A name is matched against the rest of the path, so it may have dots of its own.
    private bool MatchesProperty(ref Utf8JsonReader reader, ReadOnlySpan<byte> path)
    {
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = reader.ValueIsEscaped ? Encoding.UTF8.GetBytes(reader.GetString()!) : reader.ValueSpan;
            reader.Read();
            if (
                path is [(byte)'.', .. var rest]
                && rest.StartsWith(name)
                && rest[name.Length..] is [] or [(byte)'.' or (byte)'[', ..]
            )
            {
                if (Matches(ref reader, rest[name.Length..]))
                {
                    return true;
                }
            }
            else
            {
                reader.Skip();
            }
        }

        return false;
    }

    private bool MatchesElement(ref Utf8JsonReader reader, ReadOnlySpan<byte> path)
    {
        int? wanted = null;
        if (path is [(byte)'[', ..])
        {
            var end = path.IndexOf((byte)']');
            wanted = int.Parse(path[1..end], CultureInfo.InvariantCulture);
            path = path[(end + 1)..];
        }

        for (var index = 0; reader.Read() && reader.TokenType != JsonTokenType.EndArray; index++)
        {
            if (index != (wanted ?? index))
            {
                reader.Skip();
            }
            else if (Matches(ref reader, path))
            {
                return true;
            }
        }

        return false;
    }

    private bool Holds(string field, bool isText) =>
        _operator switch
        {
            "=" => IsEqual(field, isText),
            "!=" => !IsEqual(field, isText),
            "~" => field.Contains(_operand, _comparison),
            "<" => CompareToBound(field) < 0,
            "<=" => CompareToBound(field) <= 0,
            ">" => CompareToBound(field) > 0,
            _ => CompareToBound(field) >= 0,
        };

    private int? CompareToBound(string field) =>
        _time is { } time ? TimeOf(field)?.CompareTo(time) : Compare(field, _operand);

    private bool IsEqual(string field, bool isText) =>
        field.Equals(_operand, _comparison)
        || (
            isText
                ? _operand is ['"', .. var quoted, '"'] && field.Equals(quoted, _comparison)
                : Compare(field, _operand) == 0
        );
}
