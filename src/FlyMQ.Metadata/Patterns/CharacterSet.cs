namespace FlyMQ.Metadata.Patterns;

/// <summary>The characters that one place of a pattern accepts.</summary>
/// <param name="Ranges">Each from its first to its last character.</param>
/// <param name="IsNegated">The set has all other characters instead.</param>
/// <param name="IgnoresCase">A letter of ASCII is within the ranges if its other case is.</param>
internal sealed record CharacterSet((char First, char Last)[] Ranges, bool IsNegated = false, bool IgnoresCase = false)
{
    public bool Contains(char character) => IsNegated != (IsInRanges(character) || (IgnoresCase && char.IsAsciiLetter(character) && IsInRanges((char)(character ^ 0x20))));

    private bool IsInRanges(char character)
    {
        foreach (var (first, last) in Ranges)
        {
            if (character >= first && character <= last)
            {
                return true;
            }
        }

        return false;
    }
}
