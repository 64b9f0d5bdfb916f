namespace FlyMQ.Base.Text;

/// <summary>RE2's named classes of characters, as far as the names of topics have them: those are ASCII.</summary>
internal static class Re2Classes
{
    private static readonly (int, int) Digits = ('0', '9'),
        Upper = ('A', 'Z'),
        Lower = ('a', 'z');

    /// <summary>The ascending ranges of <c>[:name:]</c>; null if there is no such class.</summary>
    public static (int, int)[]? Posix(ReadOnlySpan<char> name) =>
        name switch
        {
            "alnum" => [Digits, Upper, Lower],
            "alpha" => [Upper, Lower],
            "ascii" => [('\0', '\x7f')],
            "blank" => [('\t', '\t'), (' ', ' ')],
            "cntrl" => [('\0', '\x1f'), ('\x7f', '\x7f')],
            "digit" => [Digits],
            "graph" => [('!', '~')],
            "lower" => [Lower],
            "print" => [(' ', '~')],
            "punct" => [('!', '/'), (':', '@'), ('[', '`'), ('{', '~')],
            "space" => [('\t', '\r'), (' ', ' ')],
            "upper" => [Upper],
            "word" => [Digits, Upper, ('_', '_'), Lower],
            "xdigit" => [Digits, ('A', 'F'), ('a', 'f')],
            _ => null,
        };

    /// <summary>The same for <c>\p{name}</c>. Only letters, numbers and punctuation are known.</summary>
    public static (int, int)[]? Unicode(ReadOnlySpan<char> name) =>
        name switch
        {
            "L" or "Latin" => [Upper, Lower],
            "Lu" => [Upper],
            "Ll" => [Lower],
            "N" or "Nd" => [Digits],
            "P" => [('-', '.'), ('_', '_')],
            _ => null,
        };
}
