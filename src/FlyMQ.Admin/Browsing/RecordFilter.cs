using System.Text;
using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Base.Text;
using FlyMQ.Records;

namespace FlyMQ.Admin.Browsing;

/// <summary>The conditions of a search. A record has to meet all of them.</summary>
internal sealed class RecordFilter
{
    private const string Patterns =
        "a regular expression of up to 1000 characters, without back references, lookbehinds, named groups and Unicode classes";

    private readonly TextFilter[] _key,
        _value;
    private readonly (TextFilter Name, TextFilter? Value)[] _headers;
    private readonly JsonField[] _fields;
    private readonly RecordDecoder? _decoder;

    /// <param name="decoder">Null to search keys and values as their bytes are.</param>
    public RecordFilter(AdminCall call, RecordDecoder? decoder)
    {
        _decoder = decoder;
        var ignoresCase = call.Flag("ignore_case");
        var (keyView, valueView) = (
            call.Choice("key_as", RecordViews.Names),
            call.Choice("value_as", RecordViews.Names)
        );
        // An empty key is a key, so this parameter counts without a value too.
        var wholeKeys = call.Http.Request.Query["key_equals"].OfType<string>();
        _key =
        [
            .. wholeKeys.Select(key => new TextFilter(key, isWhole: true, ignoresCase, keyView)),
            .. FiltersOf("key", "key_pattern", keyView),
        ];
        _value = [.. FiltersOf("value", "pattern", valueView)];
        _headers =
        [
            .. from header in All("header")
            let parts = header.Split('=', 2)
            select (
                new TextFilter(parts[0], isWhole: true, ignoresCase),
                parts is [_, { Length: > 0 } text] ? new TextFilter(text, isWhole: false, ignoresCase) : null
            ),
        ];
        _fields = [.. All("field").Select(FieldOf)];

        IEnumerable<string> All(string parameter) =>
            call.Http.Request.Query[parameter].OfType<string>().Where(text => text.Length > 0);

        IEnumerable<TextFilter> FiltersOf(string parts, string patterns, string view) =>
            All(parts)
                .Select(part => new TextFilter(part, isWhole: false, ignoresCase, view))
                .Concat(All(patterns).Select(source => new TextFilter(source, PatternOf(patterns, source), view)));

        TextPattern PatternOf(string parameter, string source)
        {
            try
            {
                return TextPattern.ForSearch(source, ignoresCase);
            }
            catch (FormatException error)
            {
                throw ApiException.Bad($"{parameter}={source} is not accepted. {error.Message} Accepted: {Patterns}");
            }
        }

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
        new("key", "Text that the key contains.", "array"),
        new("key_equals", "The whole key.", "array"),
        new("key_pattern", "A regular expression that is found in the key.", "array"),
        new("value", "Text that the value contains.", "array"),
        new("pattern", "A regular expression that is found in the value.", "array"),
        new("field", $"A condition on a value in JSON: {JsonField.Accepted}.", "array"),
        new("header", "A name, or name=text for a value that contains the text.", "array"),
        new("ignore_case", "Upper and lower case are the same, except in the path of a field.", "boolean"),
        new("key_as", "The form in which keys are searched: text, int, uuid or hex."),
        new("value_as", "The same for values."),
    ];

    public bool IsEmpty => _key.Length == 0 && _value.Length == 0 && _headers.Length == 0 && _fields.Length == 0;

    /// <inheritdoc cref="TextFilter.Matches"/>
    public bool Matches(in Record record, Action checkTime)
    {
        var isDecoded = false;
        var key = _key.Length == 0 ? [] : TextOf(record, isKey: true, checkTime, out isDecoded);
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

        if (_value.Length == 0 && _fields.Length == 0)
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

    /// <summary>A string that was decoded is searched without its quotes, unless the search has one.</summary>
    private static bool MatchesText(
        TextFilter[] filters,
        ReadOnlySpan<byte> text,
        bool isDecoded,
        bool isNull,
        Action checkTime
    )
    {
        var isQuoted = isDecoded && text is [(byte)'"', ..];
        var bare = text;
        if (isQuoted)
        {
            var reader = new Utf8JsonReader(text);
            reader.Read();
            bare = reader.ValueIsEscaped ? Encoding.UTF8.GetBytes(reader.GetString()!) : reader.ValueSpan;
        }

        foreach (var filter in filters)
        {
            if (
                isNull
                || !(
                    filter.Matches(bare, checkTime) || (isQuoted && filter.HasQuote && filter.Matches(text, checkTime))
                )
            )
            {
                return false;
            }

            checkTime();
        }

        return true;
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

    private static bool HasHeader(in Record record, TextFilter name, TextFilter? value, Action checkTime)
    {
        foreach (var header in record.Headers)
        {
            if (
                name.Matches(header.Key, checkTime)
                && (value is null || (!header.IsValueNull && value.Matches(header.Value, checkTime)))
            )
            {
                return true;
            }
        }

        return false;
    }
}
