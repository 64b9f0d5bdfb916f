using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Text;

namespace FlyMQ.Admin.Browsing;

/// <summary>
/// One condition on a key, a value or a part of a header. It is about the text that the view shows, in any of the
/// <see cref="ShownForms"/>.
/// </summary>
internal sealed class TextFilter
{
    /// <summary>The most bytes that are turned into text, which takes several times as many.</summary>
    private const int MaxTextBytes = 16 << 20;

    private readonly string _wanted,
        _view;
    private readonly bool _isWhole,
        _ignoresCase;
    private readonly TextPattern? _pattern;

    /// <summary>The wanted text, and what its escapes stand for.</summary>
    private readonly string[] _texts = [];
    private readonly byte[][] _utf8 = [];

    /// <summary>The tokens of a wanted text that may be copied from indented JSON.</summary>
    private readonly string[] _tokens = [];

    /// <summary>The bytes that the wanted text spells.</summary>
    private readonly byte[]? _bytes;

    /// <param name="isWhole">It has to be this text. Else it has to contain it.</param>
    public TextFilter(string wanted, bool isWhole, bool ignoresCase, string view = RecordViews.Text)
    {
        (_wanted, _isWhole, _ignoresCase, _view) = (wanted, isWhole, ignoresCase, view);
        _texts = [.. new[] { wanted, ShownForms.Unescaped(wanted) }.Distinct()];
        _utf8 = Array.ConvertAll(_texts, Encoding.UTF8.GetBytes);
        if (wanted.AsSpan().ContainsAny("{}[],:") && wanted.AsSpan().ContainsAny(" \t\n"))
        {
            _tokens = [ShownForms.JsonTokens(wanted), ShownForms.JsonTokens(wanted, isInString: true)];
        }

        // Among texts, 42 and cafe are no bytes.
        var spellsBytes =
            view != RecordViews.Text
            || ShownForms.NamesEncoding(wanted)
            || (
                wanted.Split(' ', StringSplitOptions.RemoveEmptyEntries) is var pairs
                && (isWhole || pairs.Length > 1)
                && Array.TrueForAll(pairs, pair => pair.Length == 2)
            );
        _bytes = spellsBytes ? ShownForms.BytesOf(wanted) : null;
    }

    /// <param name="source">The pattern as it was written.</param>
    public TextFilter(string source, TextPattern pattern, string view) =>
        (_wanted, _pattern, _view) = (source, pattern, view);

    /// <summary>It may be copied from a decoded string, which is shown in quotes.</summary>
    public bool HasQuote => _wanted.Contains('"');

    /// <param name="checkTime">Is called now and then during long work, and may throw.</param>
    /// <exception cref="InvalidDataException">The bytes are too many for this kind of search.</exception>
    public bool Matches(ReadOnlySpan<byte> bytes, Action checkTime)
    {
        if (_view == RecordViews.Text)
        {
            return _pattern is null ? IsInText(bytes) : FitsText(_pattern, bytes, checkTime);
        }

        var (text, encoding) = RecordViews.Show(Limited(bytes), _view);
        var isHex = encoding == RecordViews.Hex;
        if (isHex && _bytes is not null)
        {
            return Has(bytes, _bytes);
        }

        text =
            isHex && (_wanted.Contains(' ') || _wanted.Contains(@"\s", StringComparison.Ordinal))
                ? ShownForms.SpacedHex(text)
                : text;
        // Hexadecimal digits are the same in both cases.
        return _pattern?.IsFoundIn(text, checkTime) ?? Has(text, _wanted, ignoresCase: true);
    }

    private static ReadOnlySpan<byte> Limited(ReadOnlySpan<byte> bytes) =>
        bytes.Length > MaxTextBytes
            ? throw new InvalidDataException(
                $"It has more than {MaxTextBytes} bytes, in which only exact text can be found."
            )
            : bytes;

    private bool IsInText(ReadOnlySpan<byte> bytes)
    {
        var text = _ignoresCase ? Encoding.UTF8.GetString(Limited(bytes)) : null;
        for (var i = 0; i < _texts.Length; i++)
        {
            if (text is null ? Has(bytes, _utf8[i]) : Has(text, _texts[i], ignoresCase: true))
            {
                return true;
            }
        }

        if (_tokens.Length > 0 && bytes.Length <= MaxTextBytes && ShownForms.IsJson(bytes))
        {
            var tokens = ShownForms.JsonTokens(text ?? Encoding.UTF8.GetString(bytes));
            return Has(tokens, _tokens[0], _ignoresCase) || Has(tokens, _tokens[1], _ignoresCase);
        }

        return _bytes is not null && Has(bytes, _bytes) && ShownForms.IsBinary(bytes);
    }

    private bool FitsText(TextPattern pattern, ReadOnlySpan<byte> bytes, Action checkTime)
    {
        var text = Encoding.UTF8.GetString(Limited(bytes));
        // A pattern that says what must not follow would always be found in one of the two forms.
        var mayBeOfIndented =
            (_wanted.Contains(": ", StringComparison.Ordinal) || _wanted.Contains(@":\s", StringComparison.Ordinal))
            && !_wanted.Contains("(?!", StringComparison.Ordinal);
        return pattern.IsFoundIn(text, checkTime)
            || (
                mayBeOfIndented && ShownForms.IsJson(bytes) && pattern.IsFoundIn(ShownForms.SpacedJson(text), checkTime)
            );
    }

    private bool Has(ReadOnlySpan<byte> bytes, byte[] wanted) =>
        _isWhole ? bytes.SequenceEqual(wanted) : bytes.IndexOf(wanted) >= 0;

    private bool Has(string text, string wanted, bool ignoresCase)
    {
        var comparison = ignoresCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal;
        return _isWhole ? text.Equals(wanted, comparison) : text.Contains(wanted, comparison);
    }
}
