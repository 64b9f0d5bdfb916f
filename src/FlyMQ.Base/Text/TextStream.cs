using System.Text;

namespace FlyMQ.Base.Text;

/// <summary>
/// A text that somebody has saved, as UTF-8 without a byte order mark. The text is UTF-8 unless such a mark says otherwise.
/// A reader gets all that comes before a fault, and then a <see cref="NoTextException"/>. The input stays open.
/// </summary>
/// <param name="bufferBytes">A read waits for no more than the input has at hand, if that is less than this.</param>
public sealed class TextStream(Stream input, int bufferBytes) : Stream
{
    /// <summary>Stands for bytes that are not UTF-8. Unicode reserves it for such a use, so no text has it.</summary>
    internal const char Malformed = '\uFFFF';

    private const string JoinedMark = "\n\uFEFF";

    // A decoder that throws would lose the good lines in its buffer, and could not say which line is bad.
    private static readonly Encoding Marking = Encoding.GetEncoding(
        "utf-8",
        EncoderFallback.ExceptionFallback,
        new DecoderReplacementFallback($"{Malformed}")
    );

    private readonly StreamReader _reader = ReaderOf(input, bufferBytes);
    private readonly Encoder _encoder = Encoding.UTF8.GetEncoder();
    private readonly char[] _characters = new char[bufferBytes];
    private readonly byte[] _bytes = new byte[Encoding.UTF8.GetMaxByteCount(bufferBytes)];
    private Memory<byte> _unread;
    private long _line = 1;
    private bool _isAtLineStart;
    private string? _fault;

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>The one place where bytes become text.</summary>
    public static StreamReader ReaderOf(Stream input, int bufferBytes) =>
        new(input, Marking, detectEncodingFromByteOrderMarks: true, bufferBytes, leaveOpen: true);

    /// <summary>Whether a text that is written in UTF-8 would be refused, in a later line than the first.</summary>
    public static bool Refuses(string text) =>
        text.Contains(Malformed) || text.Contains(JoinedMark, StringComparison.Ordinal);

    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    public override int Read(Span<byte> buffer)
    {
        while (NeedsMore() && _reader.Read(_characters) is > 0 and var count)
        {
            Encode(count);
        }

        return CopyTo(buffer);
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (
            NeedsMore()
            && await _reader.ReadAsync(_characters, cancellationToken).ConfigureAwait(false) is > 0 and var count
        )
        {
            Encode(count);
        }

        return CopyTo(buffer.Span);
    }

    public override void Flush() { }

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _reader.Dispose();
        }

        base.Dispose(disposing);
    }

    private bool NeedsMore() => _unread.IsEmpty && _fault is null;

    private int CopyTo(Span<byte> buffer)
    {
        if (_unread.IsEmpty && _fault is not null)
        {
            throw new NoTextException(_fault);
        }

        var count = Math.Min(buffer.Length, _unread.Length);
        _unread.Span[..count].CopyTo(buffer);
        _unread = _unread[count..];
        return count;
    }

    private void Encode(int count)
    {
        ReadOnlySpan<char> text = _characters.AsSpan(0, count);
        // For UTF-16 and UTF-32 the reader takes the framework's decoders, which have the usual replacement.
        var isUtf8 = _reader.CurrentEncoding.CodePage == Marking.CodePage;
        if (text.IndexOf(isUtf8 ? Malformed : '\uFFFD') is >= 0 and var malformed)
        {
            text = text[..malformed];
            _fault = isUtf8
                ? $"is not UTF-8 in line {_line + text.Count('\n')}. Save it as UTF-8, or convert it with iconv."
                : $"begins like UTF-16 or UTF-32, and is damaged in line {_line + text.Count('\n')}.";
        }

        var joined =
            _isAtLineStart && text is ['\uFEFF', ..] ? 0
            : text.IndexOf(JoinedMark) is >= 0 and var at ? at + 1
            : -1;
        if (joined >= 0)
        {
            text = text[..joined];
            _fault =
                $"has a byte order mark in line {_line + text.Count('\n')}, as joined files have. Keep them apart.";
        }

        if (_line == 1 && text.IndexOfAny('\0', '\n') is >= 0 and var first && text[first] == '\0')
        {
            text = text[..first];
            _fault = "is no text: line 1 has a zero, as UTF-16 without a byte order mark has. Save it as UTF-8.";
        }

        _line += text.Count('\n');
        _isAtLineStart = text is [.., '\n'];
        _unread = _bytes.AsMemory(0, _encoder.GetBytes(text, _bytes, flush: false));
    }
}

/// <summary>Bytes cannot be read as text.</summary>
/// <param name="fault">The rest of a sentence that begins with the input's name. It has the line and the cause.</param>
public sealed class NoTextException(string fault) : IOException($"It {fault}")
{
    public string Fault { get; } = fault;
}
