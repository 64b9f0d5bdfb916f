using System.Text;

namespace FlyMQ.Files;

/// <summary>Undoes what editors and shells do to the files, passwords and paths that people give to a program.</summary>
public static class WrittenText
{
    /// <summary>A text file as UTF-8 without a byte order mark. Windows' tools often save UTF-16.</summary>
    public static byte[] AsUtf8(ReadOnlySpan<byte> file) =>
        file switch
        {
            [0xEF, 0xBB, 0xBF, ..] => file[3..].ToArray(),
            [0xFF, 0xFE, 0, 0, ..] => Convert(Encoding.UTF32, file[4..]),
            [0xFF, 0xFE, ..] => Convert(Encoding.Unicode, file[2..]),
            [0xFE, 0xFF, ..] => Convert(Encoding.BigEndianUnicode, file[2..]),
            [not 0, 0, not 0, 0, ..] => Convert(Encoding.Unicode, file),
            [0, not 0, 0, not 0, ..] => Convert(Encoding.BigEndianUnicode, file),
            _ => file.ToArray(),
        };

    /// <summary>The text of a file, in any encoding that <see cref="AsUtf8"/> knows.</summary>
    public static string Decode(ReadOnlySpan<byte> file) => Encoding.UTF8.GetString(AsUtf8(file));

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

    private static byte[] Convert(Encoding from, ReadOnlySpan<byte> bytes) =>
        Encoding.UTF8.GetBytes(from.GetString(bytes));
}
