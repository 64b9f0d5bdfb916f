using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace FlyMQ.Schemas.Values;

/// <summary>
/// Writes one value as JSON without spaces. It escapes only what JSON demands, so that a search finds any text as it
/// was written. It sets the commas itself.
/// </summary>
public sealed class JsonOutput(ValueWork work)
{
    private static readonly SearchValues<byte> Escaped = SearchValues.Create([
        .. Enumerable.Range(0, ' ').Select(code => (byte)code),
        .. "\"\\"u8,
    ]);

    private readonly ArrayBufferWriter<byte> _bytes = new();
    private bool _needsComma;

    /// <summary>Nothing is written, because the value is only checked.</summary>
    public bool IsMuted { get; set; }

    public ReadOnlySpan<byte> Written => _bytes.WrittenSpan;

    public void Begin(bool isMuted)
    {
        _bytes.ResetWrittenCount();
        (_needsComma, IsMuted) = (false, isMuted);
    }

    public void OpenObject() => Token("{"u8, endsValue: false);

    public void OpenArray() => Token("["u8, endsValue: false);

    public void CloseObject() => Close("}"u8);

    public void CloseArray() => Close("]"u8);

    public void Name(string name)
    {
        Text(name);
        EndName();
    }

    /// <summary>Makes a name of the text that was just written.</summary>
    public void EndName()
    {
        if (!IsMuted)
        {
            Add(":"u8);
            _needsComma = false;
        }
    }

    /// <param name="json">A whole value.</param>
    public void Raw(ReadOnlySpan<byte> json) => Token(json, endsValue: true);

    public void Boolean(bool value) => Raw(value ? "true"u8 : "false"u8);

    public void Number<T>(T value, bool isQuoted = false)
        where T : IUtf8SpanFormattable
    {
        if (IsMuted)
        {
            return;
        }

        Span<byte> digits = stackalloc byte[48];
        value.TryFormat(digits, out var length, format: default, CultureInfo.InvariantCulture);
        // NaN and the infinities are no numbers in JSON.
        if (isQuoted || !char.IsAsciiDigit((char)digits[length - 1]))
        {
            Text(digits[..length]);
        }
        else
        {
            Raw(digits[..length]);
        }
    }

    public void Text(string text)
    {
        if (!IsMuted)
        {
            Text(Encoding.UTF8.GetBytes(text));
        }
    }

    /// <param name="text">Valid UTF-8.</param>
    public void Text(ReadOnlySpan<byte> text)
    {
        if (IsMuted)
        {
            return;
        }

        Token("\""u8, endsValue: true);
        for (int at; (at = text.IndexOfAny(Escaped)) >= 0; text = text[(at + 1)..])
        {
            Add(text[..at]);
            Add(
                text[at] switch
                {
                    (byte)'"' => "\\\""u8,
                    (byte)'\\' => @"\\"u8,
                    (byte)'\n' => @"\n"u8,
                    (byte)'\r' => @"\r"u8,
                    (byte)'\t' => @"\t"u8,
                    var code => Encoding.ASCII.GetBytes($"\\u{code:X4}"),
                }
            );
        }

        Add(text);
        Add("\""u8);
    }

    public void Bytes(ReadOnlySpan<byte> bytes)
    {
        if (IsMuted)
        {
            return;
        }

        Token("\""u8, endsValue: true);
        Base64.EncodeToUtf8(bytes, RoomFor((bytes.Length + 2L) / 3 * 4), out _, out var written);
        _bytes.Advance(written);
        Add("\""u8);
    }

    private void Token(ReadOnlySpan<byte> token, bool endsValue)
    {
        if (!IsMuted)
        {
            Add(_needsComma ? ","u8 : []);
            Add(token);
            _needsComma = endsValue;
        }
    }

    private void Close(ReadOnlySpan<byte> bracket)
    {
        if (!IsMuted)
        {
            Add(bracket);
            _needsComma = true;
        }
    }

    private void Add(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(RoomFor(bytes.Length));
        _bytes.Advance(bytes.Length);
    }

    private Span<byte> RoomFor(long bytes)
    {
        if (_bytes.WrittenCount + bytes > ValueWork.MaxBytes)
        {
            throw work.Refusal($"it has more than {ValueWork.MaxBytes} bytes as JSON");
        }

        work.Spend(bytes / ValueWork.BytesOfStep);
        return _bytes.GetSpan((int)bytes);
    }
}
