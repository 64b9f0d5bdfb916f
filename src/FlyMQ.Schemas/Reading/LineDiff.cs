namespace FlyMQ.Schemas.Reading;

/// <summary>Finds the fewest lines that make one text another, by Myers' algorithm. A comma at the end of a line does not count.</summary>
public static class LineDiff
{
    public const char Kept = ' ',
        Removed = '-',
        Added = '+';

    /// <summary>Memory grows with its square. Texts that differ in more lines are shown as replaced.</summary>
    public const int MaxEdits = 1000;

    /// <returns>All lines of both, each after its mark. A kept line is written as in <paramref name="after"/>.</returns>
    public static IReadOnlyList<string> Of(IReadOnlyList<string> before, IReadOnlyList<string> after)
    {
        var numbers = new Dictionary<string, int>(StringComparer.Ordinal);
        int NumberOf(string line) =>
            numbers.TryAdd(line.TrimEnd(','), numbers.Count) ? numbers.Count - 1 : numbers[line.TrimEnd(',')];

        if (Search([.. before.Select(NumberOf)], [.. after.Select(NumberOf)]) is not { } rounds)
        {
            return [.. before.Select(line => Removed + line), .. after.Select(line => Added + line)];
        }

        var (backwards, x, y) = (new List<string>(), before.Count, after.Count);
        for (var edits = rounds.Count - 1; edits >= 0; edits--)
        {
            var (start, isAddition) = StartOf(rounds, edits, diagonal: x - y);
            for (; x > start; x--)
            {
                backwards.Add(Kept + after[--y]);
            }

            if (edits > 0)
            {
                backwards.Add(isAddition ? Added + after[--y] : Removed + before[--x]);
            }
        }

        backwards.Reverse();
        return backwards;
    }

    /// <returns>For each number of edits, how far into the old text they reach on each diagonal. Null if too many are needed.</returns>
    private static List<int[]>? Search(int[] before, int[] after)
    {
        List<int[]> rounds = [];
        for (var edits = 0; edits <= MaxEdits; edits++)
        {
            rounds.Add(new int[edits + 1]);
            for (var diagonal = -edits; diagonal <= edits; diagonal += 2)
            {
                var x = StartOf(rounds, edits, diagonal).X;
                if (x < before.Length && x - diagonal < after.Length)
                {
                    x += before.AsSpan(x).CommonPrefixLength(after.AsSpan(x - diagonal));
                }

                rounds[edits][(diagonal + edits) / 2] = x;
                if (x == before.Length && x - diagonal == after.Length)
                {
                    return rounds;
                }
            }
        }

        return null;
    }

    /// <summary>Where a path is right after its last edit.</summary>
    private static (int X, bool IsAddition) StartOf(List<int[]> rounds, int edits, int diagonal)
    {
        if (edits == 0)
        {
            return (0, false);
        }

        var (earlier, above) = (rounds[edits - 1], (diagonal + edits) / 2);
        return diagonal == -edits || (diagonal != edits && earlier[above - 1] < earlier[above])
            ? (earlier[above], true)
            : (earlier[above - 1] + 1, false);
    }
}
