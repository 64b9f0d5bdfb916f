using System.Text;
using System.Text.Json;
using FlyMQ.Admin.Routing;
using FlyMQ.Client.Admin;
using FlyMQ.Metadata.Patterns;
using FlyMQ.Records;

namespace FlyMQ.Admin.Browsing;

/// <summary>The conditions of a search. A record has to meet all of them.</summary>
internal sealed class RecordFilter
{
    private const string Patterns =
        "a regular expression of up to 1000 characters, without back references, lookbehinds, named groups and Unicode classes";

    private readonly TextFilter _key,
        _value;
    private readonly (TextFilter Name, TextFilter Value)[] _headers;
    private readonly JsonField[] _fields;
    private readonly RecordDecoder? _decoder;

    /// <param name="decoder">Null to search keys and values as their bytes are.</param>
    public RecordFilter(AdminCall call, RecordDecoder? decoder)
    {
        _decoder = decoder;
        var ignoresCase = call.Flag("ignore_case");
        // An empty key is a key, so this parameter counts without a value too.
        var wholeKey = (string?)call.Http.Request.Query["key_equals"];
        _key = new(
            wholeKey,
            call.Text("key"),
            ignoresCase,
            PatternOf("key_pattern"),
            call.Choice("key_as", RecordViews.Names)
        );
        _value = new(
            null,
            call.Text("value"),
            ignoresCase,
            PatternOf("pattern"),
            call.Choice("value_as", RecordViews.Names)
        );
        _headers =
        [
            .. from header in All("header")
            let parts = header.Split('=', 2)
            select (
                new TextFilter(parts[0], null, ignoresCase),
                new TextFilter(null, parts is [_, { Length: > 0 } text] ? text : null, ignoresCase)
            ),
        ];
        _fields = [.. All("field").Select(FieldOf)];

        IEnumerable<string> All(string parameter) =>
            call.Http.Request.Query[parameter].OfType<string>().Where(text => text.Length > 0);

        TextPattern? PatternOf(string parameter) =>
            call.Parsed(parameter, text => TextPattern.ForSearch(text, ignoresCase), Patterns);

        JsonField FieldOf(string condition)
        {
            try
            {
                return new JsonField(
                    condition,
                    ignoresCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal
                );
            }
            catch (FormatException error)
            {
                throw ApiException.Bad(
                    $"field={condition} is not accepted. {error.Message} Accepted: {JsonField.Accepted}"
                );
            }
        }
    }

    public static QueryParameter[] Parameters { get; } =
    [
        new("key", "Text that the key contains."),
        new("key_equals", "The whole key."),
        new("key_pattern", "A regular expression that is found in the key."),
        new("value", "Text that the value contains."),
        new("pattern", "A regular expression that is found in the value."),
        new("field", $"A condition on a value in JSON: {JsonField.Accepted}.", "array"),
        new("header", "A name, or name=text for a value that contains the text.", "array"),
        new("ignore_case", "Upper and lower case are the same, except in the path of a field.", "boolean"),
        new("key_as", "The form in which keys are searched: text, int, uuid or hex."),
        new("value_as", "The same for values."),
    ];

    public bool IsEmpty => _key.IsEmpty && _value.IsEmpty && _headers.Length == 0 && _fields.Length == 0;

    /// <inheritdoc cref="TextFilter.Matches"/>
    public bool Matches(in Record record, Action checkTime)
    {
        var isDecoded = false;
        var key = _key.IsEmpty ? [] : TextOf(record, isKey: true, checkTime, out isDecoded);
        if (!MatchesText(_key, key, isDecoded, record.IsKeyNull, checkTime))
        {
            return false;
        }

        foreach (var (name, value) in _headers)
        {
            if (!HasHeader(record, name, value, checkTime))
            {
                return false;
            }
        }

        if (_value.IsEmpty && _fields.Length == 0)
        {
            return true;
        }

        var text = TextOf(record, isKey: false, checkTime, out isDecoded);
        foreach (var field in _fields)
        {
            checkTime();
            if (!field.Matches(text))
            {
                return false;
            }
        }

        return MatchesText(_value, text, isDecoded, record.IsValueNull, checkTime);
    }

    /// <summary>A string that was decoded is searched without its quotes.</summary>
    private static bool MatchesText(
        TextFilter filter,
        ReadOnlySpan<byte> text,
        bool isDecoded,
        bool isNull,
        Action checkTime
    )
    {
        if (isDecoded && text is [(byte)'"', ..])
        {
            var reader = new Utf8JsonReader(text);
            reader.Read();
            text = reader.ValueIsEscaped ? Encoding.UTF8.GetBytes(reader.GetString()!) : reader.ValueSpan;
        }

        return filter.Matches(text, isNull, checkTime);
    }

    private ReadOnlySpan<byte> TextOf(in Record record, bool isKey, Action checkTime, scoped out bool isDecoded)
    {
        isDecoded = false;
        if (_decoder is null)
        {
            return isKey ? record.Key : record.Value;
        }

        checkTime();
        return _decoder.TextOf(record, isKey, out isDecoded);
    }

    private static bool HasHeader(in Record record, TextFilter name, TextFilter value, Action checkTime)
    {
        foreach (var header in record.Headers)
        {
            if (
                name.Matches(header.Key, isNull: false, checkTime)
                && value.Matches(header.Value, header.IsValueNull, checkTime)
            )
            {
                return true;
            }
        }

        return false;
    }
}
