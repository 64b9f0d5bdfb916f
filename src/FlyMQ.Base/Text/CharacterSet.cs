namespace FlyMQ.Base.Text;

/// <summary>The characters that one place of a pattern accepts.</summary>
/// <param name="Ranges">Each from its first to its last character.</param>
/// <param name="IsNegated">The set has all other characters instead.</param>
/// <param name="IgnoresCase">A letter of ASCII is within the ranges if its other case is.</param>
/// <param name="KnowsAllCases">That holds for the letters of other alphabets too.</param>
internal sealed record CharacterSet((int First, int Last)[] Ranges, bool IsNegated = false, bool IgnoresCase = false, bool KnowsAllCases = false)
{
    private readonly (int First, int Last)[] _ascending = Ranges.Length > 1 ? Merged(Ranges) : Ranges;

    /// <param name="character">A unit of UTF-16, or a code point.</param>
    public bool Contains(int character) => IsNegated != (IsInRanges(character) || (IgnoresCase && character <= char.MaxValue && IsInOtherCase((char)character)));

    private static (int First, int Last)[] Merged((int First, int Last)[] ranges)
    {
        List<(int First, int Last)> merged = [];
        foreach (var range in ranges.Order())
        {
            if (merged is [.., var (first, last)] && range.First <= last)
            {
                merged[^1] = (first, Math.Max(last, range.Last));
            }
            else
            {
                merged.Add(range);
            }
        }

        return [.. merged];
    }

    private bool IsInOtherCase(char character) => char.IsAscii(character)
        ? char.IsAsciiLetter(character) && IsInRanges((char)(character ^ 0x20))
        : KnowsAllCases && (IsInRanges(char.ToUpperInvariant(character)) || IsInRanges(char.ToLowerInvariant(character)));

    private bool IsInRanges(int character)
    {
        for (var (low, high) = (0, _ascending.Length); low < high;)
        {
            var middle = (low + high) / 2;
            var (first, last) = _ascending[middle];
            if (character >= first && character <= last)
            {
                return true;
            }

            (low, high) = character < first ? (low, middle) : (middle + 1, high);
        }

        return false;
    }
}
