using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Output;

namespace FlyMQ.Cli.Records;

/// <summary><c>--input lines</c>: a line is a value, or a key and a value.</summary>
/// <param name="tell">Gets a sentence about what the user may not expect.</param>
internal sealed class LineFormat(int maxBytes, string? separator, Action<string> tell) : IRecordFormat
{
    /// <summary>More blank bytes in a row are records, wherever they are.</summary>
    private const int MaxBlankBytes = 64 << 10;

    private readonly byte[]? _separator = separator is null ? null : Encoding.UTF8.GetBytes(separator);
    private byte _lineEnd = (byte)'\n';
    private long _lines;
    private int _searched;

    /// <summary>The unread bytes that are known not to be the blank end of the input.</summary>
    private int _beforeText;

    private bool _hasText;

    /// <summary>Only line feeds are taken out.</summary>
    public bool IsRaw { get; init; }

    /// <summary>One of <see cref="RecordViews.Encodings"/>; null for text. So is <see cref="ValueEncoding"/>.</summary>
    public string? KeyEncoding { get; init; }

    public string? ValueEncoding { get; init; }

    public long Line { get; private set; }

    private static ReadOnlySpan<byte> Blanks => " \t\r\n"u8;

    public InputRecord? Read(InputBuffer input)
    {
        while (!IsAtBlankEnd(input) && NextLine(input) is { } line)
        {
            if (_separator is null)
            {
                return new InputRecord(Key: null, Decoded(line, ValueEncoding), []);
            }

            if (line.Span.IndexOf(_separator) is >= 0 and var end)
            {
                return new InputRecord(
                    Decoded(line[..end], KeyEncoding),
                    Decoded(line[(end + _separator.Length)..], ValueEncoding),
                    []
                );
            }

            if (IsRaw || line.Span.ContainsAnyExcept(Blanks))
            {
                var advice = separator == @"\t" ? @" In bash a tab is $'\t'." : "";
                throw new InvalidDataException($"It has no \"{separator}\" between a key and a value.{advice}");
            }
        }

        return null;
    }

    private static ReadOnlyMemory<byte> Decoded(ReadOnlyMemory<byte> text, string? encoding) =>
        encoding is null ? text : RecordViews.Read(Encoding.UTF8.GetString(text.Span), encoding);

    // Editors leave blank lines at the end of a file. So blank lines after a text wait for the next text.
    private bool IsAtBlankEnd(InputBuffer input)
    {
        var unread = input.Unread.Span;
        if (IsRaw || _separator is not null || _beforeText > 0)
        {
            return false;
        }

        var text = unread.IndexOfAnyExcept(Blanks);
        if (text >= 0 || !_hasText || unread.Length > MaxBlankBytes)
        {
            (_beforeText, _hasText) = (text >= 0 ? text + 1 : unread.Length, _hasText || text >= 0);
            return false;
        }

        if (input.HasEnded && !unread.IsEmpty)
        {
            var lines = input.Take(unread.Length).Span.Count(_lineEnd) + (unread[^1] == _lineEnd ? 0 : 1);
            tell($"Left out {Words.Count(lines, "blank line")} at the end. --raw keeps every line.");
        }

        return true;
    }

    private ReadOnlyMemory<byte>? NextLine(InputBuffer input)
    {
        var unread = input.Unread.Span;
        var found = unread[_searched..].IndexOf(_lineEnd);
        if (found < 0 && input.HasEnded && _lines == 0 && !IsRaw && unread.Contains((byte)'\r'))
        {
            // A text without any line feed has the line ends of the old Mac.
            (_lineEnd, _searched, found) = ((byte)'\r', 0, unread.IndexOf((byte)'\r'));
        }

        var length = found < 0 ? unread.Length : _searched + found;
        Line = _lines + 1;
        if (length > (ValueEncoding is null ? maxBytes : 2L * maxBytes))
        {
            throw IRecordFormat.TooLarge(maxBytes);
        }

        if (found < 0 && (!input.HasEnded || unread.IsEmpty))
        {
            _searched = length;
            return null;
        }

        var line = input.Take(found < 0 ? length : length + 1)[..length];
        (_lines, _searched, _beforeText) = (Line, 0, Math.Max(0, _beforeText - length - 1));
        return IsRaw ? line : Cleaned(line, isWhole: found >= 0);
    }

    private static ReadOnlyMemory<byte>? Cleaned(ReadOnlyMemory<byte> line, bool isWhole)
    {
        line = line.TrimEnd((byte)'\r');
        return line.IsEmpty && !isWhole ? (ReadOnlyMemory<byte>?)null : line;
    }
}
