using System.Text;

namespace FlyMQ.Base.Text;

/// <summary>Undoes what editors and shells do to the files, passwords and paths that people give to a program.</summary>
public static class WrittenText
{
    private const int BufferBytes = 4096;

    /// <summary>A text file as UTF-8 without a byte order mark. Windows' tools often save UTF-16, which has one.</summary>
    /// <exception cref="IOException">The bytes are no text. The message has the line and the cause.</exception>
    public static byte[] AsUtf8(ReadOnlySpan<byte> file)
    {
        using var text = new TextStream(new MemoryStream(file.ToArray()), BufferBytes);
        using var utf8 = new MemoryStream(file.Length);
        text.CopyTo(utf8);
        return utf8.ToArray();
    }

    /// <summary>The characters of any bytes, with U+FFFD for those that are none.</summary>
    /// <remarks>For a random secret, and for a file whose parser skips or judges them: PEM, and the broker's own.</remarks>
    public static string Decode(ReadOnlySpan<byte> file)
    {
        using var reader = TextStream.ReaderOf(new MemoryStream(file.ToArray()), BufferBytes);
        return reader.ReadToEnd().Replace(TextStream.Malformed, '\uFFFD');
    }

    /// <summary>A value without the line end that <c>echo</c> or a file with CRLF leaves behind it.</summary>
    public static string WithoutLineEnd(string value) => value.TrimEnd('\r', '\n');

    /// <summary>True if a shell would put the home folder into the path. Files, variables and quotes keep the tilde.</summary>
    public static bool IsInHome(string path) => path is "~" or ['~', '/', ..];

    /// <summary>The path that somebody means: without a line end, and with <paramref name="home"/> for a tilde.</summary>
    /// <returns>Null if the path is in the home folder, and there is none.</returns>
    public static string? PathOf(string written, string? home) =>
        WithoutLineEnd(written) is var path && !IsInHome(path) ? path
        : string.IsNullOrEmpty(home) ? null
        : home.TrimEnd('/') + (path.Length == 1 ? "/" : path[1..]);

    /// <summary>The text of a file that somebody has written.</summary>
    /// <param name="name">Begins the message.</param>
    /// <exception cref="IOException">The bytes are no text.</exception>
    public static string Read(ReadOnlySpan<byte> file, string name)
    {
        try
        {
            return Encoding.UTF8.GetString(AsUtf8(file));
        }
        catch (NoTextException error)
        {
            throw new IOException($"{name} {error.Fault}", error);
        }
    }
}
