using System.Buffers;
using System.Text;

namespace FlyMQ.Cli.Records;

/// <summary>
/// <c>--input json</c>: objects, one after the other or in arrays, on any number of lines. This class finds where each
/// ends, and <see cref="JsonRecord"/> reads it. The framework's reader would read a long text anew for each piece.
/// </summary>
internal sealed class JsonFormat(int maxBytes) : IRecordFormat
{
    private static readonly SearchValues<byte> InText = SearchValues.Create("\"\\\n"u8),
        InObject = SearchValues.Create("\"{}"u8);

    private long _line = 1;
    private bool _isInArray,
        _isInText;
    private int _depth,
        _searched;

    /// <summary>The bytes of the present object that only its escapes take.</summary>
    private int _escaping;

    /// <summary>Each object is a value that a schema encodes, and not a whole record.</summary>
    public bool HasValues { get; init; }

    public long Line { get; private set; }

    public InputRecord? Read(InputBuffer input)
    {
        if (_depth == 0 && !SkipToObject(input))
        {
            return input.HasEnded && _isInArray
                ? throw new InvalidDataException("The input ends within an array.")
                : null;
        }

        var isWhole = FindEnd(input.Unread.Span);
        // Base64 takes four characters for three bytes, and the names of the fields take some.
        if (_searched - _escaping > (maxBytes / 3 * 4L) + (64 << 10))
        {
            throw IRecordFormat.TooLarge(maxBytes);
        }

        if (!isWhole)
        {
            return input.HasEnded
                ? throw new InvalidDataException("The input ends within this record. A } is missing.")
                : null;
        }

        var json = input.Take(_searched);
        (_line, _searched, _escaping) = (_line + json.Span.Count((byte)'\n'), 0, 0);
        return HasValues ? new InputRecord(Key: null, json, []) : JsonRecord.Parse(json);
    }

    /// <returns>False if the buffer ends before an object begins.</returns>
    private bool SkipToObject(InputBuffer input)
    {
        while (input.Unread.Span is [var first, ..] unread)
        {
            (Line, var length) = (_line, 1);
            switch (first)
            {
                case (byte)'{':
                    return true;
                case (byte)' ' or (byte)'\t' or (byte)'\r' or (byte)'\n' or (byte)',':
                    _line += first == '\n' ? 1 : 0;
                    break;
                case (byte)'[' or (byte)']' when _isInArray == (first == ']'):
                    _isInArray = !_isInArray;
                    break;
                case (byte)'/' when !input.HasEnded && unread.Length < 4096 && !unread.ContainsAny("\r\n"u8):
                    return false;
                case (byte)'/' when unread.StartsWith("//"u8):
                    length = unread.IndexOfAny("\r\n"u8) is >= 0 and var end ? end : unread.Length;
                    break;
                default:
                    var found = Encoding.UTF8.GetString(unread[..Math.Min(unread.Length, 20)]).Split('\r', '\n')[0];
                    throw new InvalidDataException(
                        HasValues
                            ? $"A value of this schema begins with {{, and this is {found}."
                            : $"A record begins with {{, and this is {found}. {JsonRecord.Example}"
                    );
            }

            input.Take(length);
        }

        return false;
    }

    /// <returns>True if the object ends at <see cref="_searched"/>.</returns>
    private bool FindEnd(ReadOnlySpan<byte> json)
    {
        while (json[_searched..].IndexOfAny(_isInText ? InText : InObject) is >= 0 and var next)
        {
            _searched += next;
            switch (json[_searched..])
            {
                case [(byte)'\\']:
                    return false;
                case [(byte)'\\', var escaped, ..] rest:
                    var length = escaped == 'u' ? 6 : 2;
                    if (rest.Length < length && !rest.Contains((byte)'\n'))
                    {
                        return false;
                    }

                    (_searched, _escaping) = (_searched + 1, _escaping + length - 1);
                    if (escaped == 'u' && (rest.Length < length || rest[2..length].ContainsAny(InText)))
                    {
                        throw new InvalidDataException(@"It is no record in JSON: \u needs four digits.");
                    }

                    break;
                case [(byte)'\n', ..]:
                    throw new InvalidDataException(
                        @"It is no record in JSON: a text has no closing quote on its line. Write a line break as \n."
                    );
                case [(byte)'"', ..]:
                    _isInText = !_isInText;
                    break;
                case [var brace, ..]:
                    _depth += brace == '{' ? 1 : -1;
                    break;
            }

            _searched++;
            if (_depth == 0)
            {
                return true;
            }
        }

        _searched = json.Length;
        return false;
    }
}
