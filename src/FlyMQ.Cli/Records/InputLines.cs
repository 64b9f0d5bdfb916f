using System.Buffers;

namespace FlyMQ.Cli.Records;

/// <summary>Splits a stream at line feeds. The bytes stay as they are, so a line need not be UTF-8.</summary>
internal sealed class InputLines(Stream input, int maxLineBytes)
{
    private readonly byte[] _chunk = new byte[256 * 1024];
    private readonly ArrayBufferWriter<byte> _begun = new();
    private bool _hasEnded;

    /// <summary>Reads the first line, and drops what has arrived with it. Null if the input is empty.</summary>
    public async Task<byte[]?> ReadLineAsync(CancellationToken cancellation)
    {
        while (await ReadAsync(cancellation) is { } lines)
        {
            if (lines is [var first, ..])
            {
                return first;
            }
        }

        return null;
    }

    /// <summary>Waits for input, and returns the lines that it completes. A last line needs no line feed.</summary>
    /// <returns>Null at the end of the input.</returns>
    /// <exception cref="InvalidDataException">A line is too long.</exception>
    public async Task<List<byte[]>?> ReadAsync(CancellationToken cancellation)
    {
        if (_hasEnded)
        {
            return null;
        }

        if (_begun.WrittenCount > maxLineBytes)
        {
            throw new InvalidDataException($"A line is longer than {maxLineBytes} bytes.");
        }

        // A read from standard input cannot be cancelled.
        var count = await input.ReadAsync(_chunk, cancellation).AsTask().WaitAsync(cancellation);
        _hasEnded = count == 0;
        List<byte[]> lines = _hasEnded && _begun.WrittenCount > 0 ? [_begun.WrittenSpan.ToArray()] : [];
        var rest = _chunk.AsSpan(0, count);
        for (int end; (end = rest.IndexOf((byte)'\n')) >= 0; rest = rest[(end + 1)..])
        {
            lines.Add([.. _begun.WrittenSpan, .. rest[..end]]);
            _begun.ResetWrittenCount();
        }

        _begun.Write(rest);
        return lines;
    }
}
