using System.Runtime.CompilerServices;
using System.Text;
using FlyMQ.Client.Admin;

namespace FlyMQ.Cli.Records;

/// <summary>Turns the input of <c>produce</c> into records.</summary>
/// <param name="Format"><see cref="Lines"/>, <see cref="JsonLines"/> or <see cref="Files"/>.</param>
internal sealed record RecordInput(string Format, string? KeySeparator)
{
    public const string Lines = "lines",
        JsonLines = "json",
        Files = "files";

    /// <summary>The size of a request to the admin API.</summary>
    private const int MaxBytes = 16 * 1024 * 1024;

    /// <summary>Yields the records before a bad one, and then throws.</summary>
    /// <param name="name">The input's name in messages.</param>
    /// <exception cref="InvalidDataException">A line is bad. The message names it.</exception>
    public async IAsyncEnumerable<InputRecord> ReadAsync(
        Stream input,
        string name,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        if (Format == Files)
        {
            var bytes = await ReadWholeAsync(input, name, cancellation);
            yield return new InputRecord(RecordOf(bytes), bytes.Length, name, Line: null);
            yield break;
        }

        var (reader, number) = (new InputLines(input, MaxBytes), 0L);
        while (await reader.ReadAsync(cancellation) is { } lines)
        {
            foreach (var line in lines)
            {
                if (Parse(line, name, ++number) is { } record)
                {
                    yield return new InputRecord(record, line.Length, name, number);
                }
            }
        }
    }

    private static NewRecord RecordOf(ReadOnlySpan<byte> value)
    {
        var (text, encoding) = RecordBytes.ToText(value);
        return new NewRecord(Value: text, ValueEncoding: encoding);
    }

    /// <exception cref="InvalidDataException">The input is too large for a request.</exception>
    public static async Task<byte[]> ReadWholeAsync(Stream input, string name, CancellationToken cancellation)
    {
        using var whole = new MemoryStream();
        var chunk = new byte[64 * 1024];
        while (await input.ReadAsync(chunk, cancellation).AsTask().WaitAsync(cancellation) is > 0 and var count)
        {
            whole.Write(chunk, 0, count);
            if (whole.Length > MaxBytes)
            {
                throw new InvalidDataException(
                    $"{name} has more than {MaxBytes} bytes, which is too much for a request."
                );
            }
        }

        return whole.ToArray();
    }

    private NewRecord? Parse(byte[] line, string name, long number)
    {
        try
        {
            if (Format == Lines)
            {
                return KeySeparator is null ? RecordOf(line) : Split(line, KeySeparator);
            }

            var json = line.AsMemory(
                number == 1 && line.AsSpan().StartsWith(Encoding.UTF8.Preamble) ? Encoding.UTF8.Preamble.Length : 0
            );
            return Ascii.Trim(json.Span) is var range && json.Span[range].IsEmpty ? null : JsonRecord.Parse(json);
        }
        catch (InvalidDataException error)
        {
            throw new InvalidDataException($"Line {number} of {name}: {error.Message}", error);
        }
    }

    private static NewRecord Split(ReadOnlySpan<byte> line, string separator)
    {
        var bytes = Encoding.UTF8.GetBytes(separator);
        if (line.IndexOf(bytes) is not (>= 0 and var end))
        {
            throw new InvalidDataException($"It has no \"{separator}\" between a key and a value.");
        }

        var (key, encoding) = RecordBytes.ToText(line[..end]);
        return RecordOf(line[(end + bytes.Length)..]) with { Key = key, KeyEncoding = encoding };
    }
}
