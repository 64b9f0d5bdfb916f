using System.Globalization;
using static FlyMQ.Base.Text.PatternPart;

namespace FlyMQ.Base.Text;

/// <summary>Reads the part of Java's regular expressions that <see cref="TextPattern"/> can match. It refuses all else. Unlike in Java, a surrogate pair is two characters, and <c>$</c> does not match before a last line break.</summary>
/// <remarks>With <c>isRe2</c> it reads RE2's syntax for the names of topics: no lookaheads, but flags, named groups, named classes and quotes. With <c>isEcma</c> it reads a search as ECMA-262 does with the flag <c>u</c>: a character is a code point.</remarks>
internal sealed class PatternParser(string pattern, bool isSearch = false, bool isRe2 = false, bool isEcma = false)
{
    private const int DeepestGroup = 20, LastCodePoint = 0x10FFFF;

    private static readonly (int, int)[] Digits = [('0', '9')], Spaces = [('\t', '\r'), (' ', ' ')], WordCharacters = [('0', '9'), ('A', 'Z'), ('_', '_'), ('a', 'z')];
    private static readonly CharacterSet AllButLineEnds = new([('\n', '\n'), ('\r', '\r'), ('\u0085', '\u0085'), ('\u2028', '\u2029')], IsNegated: true);
    private static readonly (int, int)[] EcmaSpaces = [('\t', '\r'), (' ', ' '), (0xA0, 0xA0), (0x1680, 0x1680), (0x2000, 0x200A), (0x2028, 0x2029), (0x202F, 0x202F), (0x205F, 0x205F), (0x3000, 0x3000), (0xFEFF, 0xFEFF)];
    private static readonly CharacterSet AllButEcmaLineEnds = new([('\n', '\n'), ('\r', '\r'), (0x2028, 0x2029)], IsNegated: true);

    private int _at;
    private bool _ignoresCase;

    private ReadOnlySpan<char> Rest => pattern.AsSpan(_at);

    /// <exception cref="FormatException">The pattern is wrong, or has something that is not supported.</exception>
    public PatternPart Read(bool ignoresCase = false)
    {
        _ignoresCase = Skip("(?i)") || ignoresCase;
        var all = ReadChoice(depth: 0);
        return Rest.IsEmpty ? all : throw Refusal();
    }

    private Choice ReadChoice(int depth)
    {
        List<PatternPart> choices = [];
        do
        {
            List<PatternPart> parts = [];
            while (Rest is [not ('|' or ')'), ..])
            {
                if (isRe2 && Skip(@"\Q"))
                {
                    ReadQuote(parts);
                }
                else if (!(isRe2 && TryReadFlags(end: ')')))
                {
                    parts.Add(ReadRepetition(ReadAtom(depth)));
                }
            }

            choices.Add(new Sequence(parts));
        }
        while (Skip("|"));
        return new Choice(choices);
    }

    private PatternPart ReadAtom(int depth) => Next() switch
    {
        '(' => depth >= DeepestGroup ? throw Refusal() : isRe2 ? ReadRe2Group(depth + 1) : ReadGroup(depth + 1),
        '[' => new Character(ReadClass()),
        '.' => new Character(isEcma ? AllButEcmaLineEnds : AllButLineEnds),
        '^' => new Anchor(IsEnd: false),
        '$' => new Anchor(IsEnd: true),
        '*' or '+' or '?' or '{' => throw Refusal(),
        '\\' when (isSearch || isRe2) && Skip("b") => new WordEdge(),
        '\\' when isRe2 && Skip("B") => new Lookahead(new WordEdge(), IsNegated: true),
        '\\' when isRe2 && Skip("A") => new Anchor(IsEnd: false),
        '\\' when isRe2 && Skip("z") => new Anchor(IsEnd: true),
        '\\' => new Character(SetOf(ReadEscape())),
        var literal => new Character(SetOf(ReadLiteral(literal))),
    };

    private PatternPart ReadGroup(int depth)
    {
        PatternPart group = Skip("?=") ? new Lookahead(ReadChoice(depth), IsNegated: false) : Skip("?!") ? new Lookahead(ReadChoice(depth), IsNegated: true) : ReadPlainGroup();
        return Skip(")") ? group : throw Refusal();

        Choice ReadPlainGroup()
        {
            Skip("?:");
            return ReadChoice(depth);
        }
    }

    private Choice ReadRe2Group(int depth)
    {
        // Flags hold until their group ends.
        var ignoredCase = _ignoresCase;
        _at--;
        if (!TryReadFlags(end: ':') && Skip("(") && (Skip("?P<") || Skip("?<")))
        {
            var name = ReadUntil(">");
            if (name.Length == 0 || !name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_'))
            {
                throw Refusal();
            }
        }

        var group = ReadChoice(depth);
        _ignoresCase = ignoredCase;
        return Skip(")") ? group : throw Refusal();
    }

    /// <summary>Reads "(?i" and the like, up to a character. Only case matters, because no name has a line break.</summary>
    private bool TryReadFlags(char end)
    {
        var length = Rest.StartsWith("(?") ? Rest[2..].IndexOfAnyExcept("imsU-") : -1;
        if (length < 0 || Rest[2 + length] != end)
        {
            return false;
        }

        var flags = Rest.Slice(2, length);
        if (flags.Count('-') > 1 || flags.EndsWith("-"))
        {
            throw Refusal();
        }

        _ignoresCase = flags.LastIndexOf('i') is >= 0 and var place ? !flags[..place].Contains('-') : _ignoresCase;
        _at += length + 3;
        return true;
    }

    private void ReadQuote(List<PatternPart> parts)
    {
        var quoted = Rest.Contains(@"\E", StringComparison.Ordinal) ? ReadUntil(@"\E") : ReadUntil("");
        parts.AddRange(quoted.Select(literal => new Character(SetOf([(literal, literal)]))));
        if (quoted.Length > 0)
        {
            parts[^1] = ReadRepetition(parts[^1]);
        }
    }

    /// <param name="end">Is skipped too. The empty string stands for the pattern's end.</param>
    private string ReadUntil(string end)
    {
        var length = end.Length == 0 ? Rest.Length : Rest.IndexOf(end, StringComparison.Ordinal);
        var text = length < 0 ? throw Refusal() : Rest[..length].ToString();
        _at += length + end.Length;
        return text;
    }

    private (int, int)[] Named((int, int)[]? ranges, bool isNegated) => ranges is null ? throw Refusal() : isNegated ? AllBut(ranges) : ranges;

    private PatternPart ReadRepetition(PatternPart part)
    {
        var repetition = Skip("*") ? new Repetition(part, 0, null) : Skip("+") ? new Repetition(part, 1, null) : Skip("?") ? new Repetition(part, 0, 1) : Skip("{") ? ReadCounts(part) : null;
        if (repetition is null)
        {
            return part;
        }

        // A reluctant repetition matches the same texts.
        Skip("?");
        return repetition;
    }

    private Repetition ReadCounts(PatternPart part)
    {
        var min = ReadCount() ?? throw Refusal();
        var max = Skip(",") ? ReadCount() : min;
        return Skip("}") && !(max < min) ? new Repetition(part, min, max) : throw Refusal();
    }

    private int? ReadCount()
    {
        var begin = _at;
        while (Rest is [>= '0' and <= '9', ..])
        {
            _at++;
        }

        return _at == begin ? null : int.TryParse(pattern.AsSpan(begin.._at), CultureInfo.InvariantCulture, out var count) ? count : throw Refusal();
    }

    private CharacterSet ReadClass()
    {
        var isNegated = Skip("^");
        if (isEcma && Skip("]"))
        {
            return SetOf([], isNegated);
        }

        List<(int, int)> ranges = [];
        do
        {
            var read = ReadOfClass();
            // In RE2 and in JavaScript a hyphen after a class, as in [\w-.], stands for itself.
            if (Rest is ['-', not ']', ..] && (!(isRe2 || isSearch) || (read is [var (one, same)] && one == same)) && Skip("-"))
            {
                read = (read, ReadOfClass()) is ([var (first, sameFirst)], [var (last, sameLast)]) && first == sameFirst && last == sameLast && first <= last ? [(first, last)] : throw Refusal();
            }

            ranges.AddRange(read);
        }
        while (!Skip("]"));
        return SetOf([.. ranges], isNegated);
    }

    private CharacterSet SetOf((int, int)[] ranges, bool isNegated = false) => new(ranges, isNegated, _ignoresCase, KnowsAllCases: isSearch);

    // In Java "[" begins a class within the class, and "&&" an intersection.
    private (int, int)[] ReadOfClass() => Next() switch
    {
        '[' when isRe2 && Skip(":^") => Named(Re2Classes.Posix(ReadUntil(":]")), isNegated: true),
        '[' when isRe2 && Skip(":") => Named(Re2Classes.Posix(ReadUntil(":]")), isNegated: false),
        '[' when !isRe2 && !isEcma => throw Refusal(),
        '&' when !isRe2 && !isEcma && Rest is ['&', ..] => throw Refusal(),
        '\\' => ReadEscape(),
        var literal => ReadLiteral(literal),
    };

    private (int, int)[] ReadLiteral(char first) => Only(isEcma && Rest is [var second, ..] && char.IsSurrogatePair(first, second) ? char.ConvertToUtf32(first, Next()) : first);

    private static (int, int)[] Only(int character) => [(character, character)];

    private (int, int)[] ReadEscape() => Next() switch
    {
        'd' => Digits,
        'D' => AllBut(Digits),
        's' => isEcma ? EcmaSpaces : Spaces,
        'S' => AllBut(isEcma ? EcmaSpaces : Spaces),
        'w' => WordCharacters,
        'W' => AllBut(WordCharacters),
        't' => [('\t', '\t')],
        'n' when isSearch || isRe2 => [('\n', '\n')],
        'r' when isSearch || isRe2 => [('\r', '\r')],
        'f' when isEcma => Only('\f'),
        'v' when isEcma => Only('\v'),
        'c' when isEcma && Rest is [var control, ..] && char.IsAsciiLetter(control) => Only(Next() % 32),
        'x' => Only(ReadCode(2)),
        'u' when isEcma => Only(ReadCodePoint()),
        'u' when !isRe2 => Only(ReadCode(4)),
        ('p' or 'P') and var letter when isRe2 => Named(Re2Classes.Unicode(Skip("{") ? ReadUntil("}") : $"{Next()}"), isNegated: letter == 'P'),
        var literal => char.IsAsciiLetterOrDigit(literal) ? throw Refusal() : ReadLiteral(literal),
    };

    /// <summary>Reads what follows <c>\u</c>: digits in braces, four digits, or both halves of a surrogate pair.</summary>
    private int ReadCodePoint()
    {
        if (Skip("{"))
        {
            return CodeOf(ReadUntil("}"));
        }

        var first = (char)ReadCode(4);
        if (!char.IsHighSurrogate(first) || !Skip(@"\u"))
        {
            return first;
        }

        var second = (char)ReadCode(4);
        return char.IsLowSurrogate(second) ? char.ConvertToUtf32(first, second) : throw Refusal();
    }

    private int ReadCode(int digits)
    {
        var code = Rest.Length < digits ? throw Refusal() : CodeOf(Rest[..digits]);
        _at += digits;
        return code;
    }

    private int CodeOf(ReadOnlySpan<char> digits) =>
        uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code) && code <= LastCodePoint ? (int)code : throw Refusal();

    // The gaps of ranges that ascend.
    private static (int, int)[] AllBut((int First, int Last)[] ranges) =>
        [.. ranges.Select(r => r.Last + 1).Prepend(0).Zip(ranges.Select(r => r.First - 1).Append(LastCodePoint))];

    private char Next() => Rest.IsEmpty ? throw Refusal() : pattern[_at++];

    private bool Skip(string expected)
    {
        var isThere = Rest.StartsWith(expected, StringComparison.Ordinal);
        _at += isThere ? expected.Length : 0;
        return isThere;
    }

    private FormatException Refusal() => new($"The pattern cannot be read after character {_at}.");
}
