using FlyMQ.Metadata.Acls;

namespace FlyMQ.Security.Acls;

/// <summary>
/// Values by the resource patterns of one type of resource: literal names, beginnings of names, and the wildcard. Immutable. Finding what applies to a name allocates nothing.
/// </summary>
internal sealed class PatternTable<T>
{
    private readonly Dictionary<string, T> _literals = new(StringComparer.Ordinal);

    // Sorted. Whatever is a beginning of a name is also a beginning of its nearest predecessor here, or is that itself. So the search follows shorter and shorter beginnings.
    private readonly string[] _prefixes;
    private readonly T[] _ofPrefixes;
    private readonly int[] _shorter;

    public PatternTable(IEnumerable<(string Name, bool IsPrefix, T Value)> patterns)
    {
        var prefixes = new List<(string Name, T Value)>();
        foreach (var (name, isPrefix, value) in patterns)
        {
            if (isPrefix)
            {
                prefixes.Add((name, value));
            }
            else
            {
                _literals.Add(name, value);
            }
        }

        prefixes.Sort(static (a, b) => string.CompareOrdinal(a.Name, b.Name));
        _prefixes = [.. prefixes.Select(p => p.Name)];
        _ofPrefixes = [.. prefixes.Select(p => p.Value)];
        _shorter = new int[_prefixes.Length];
        for (var i = 0; i < _prefixes.Length; i++)
        {
            _shorter[i] = LongestBeginningOf(_prefixes[i], i - 1);
        }
    }

    /// <summary>One sample name for each pattern. The sample of a prefix is a name that no other rule has.</summary>
    public IEnumerable<string> Examples => _literals.Keys.Concat(_prefixes.Select(p => p + '\0'));

    /// <summary>The values of all patterns that a name matches.</summary>
    /// <param name="shortestPrefix">A shorter beginning does not count.</param>
    public Matches Of(string name, int shortestPrefix = 0) => new(this, name, shortestPrefix);

    // Each step goes to a shorter beginning, so there are at most as many as the name has characters.
    private int LongestBeginningOf(string name, int from)
    {
        while (from >= 0 && !name.StartsWith(_prefixes[from], StringComparison.Ordinal))
        {
            from = _shorter[from];
        }

        return from;
    }

    private int LastUpTo(string name)
    {
        var (low, high) = (0, _prefixes.Length);
        while (low < high)
        {
            var middle = (low + high) / 2;
            (low, high) = string.CompareOrdinal(_prefixes[middle], name) <= 0 ? (middle + 1, high) : (low, middle);
        }

        return low - 1;
    }

    /// <summary>Enumerates the exact name, the wildcard, then the beginnings from the longest to the shortest.</summary>
    public struct Matches(PatternTable<T> table, string name, int shortestPrefix)
    {
        private int _step;
        private int _prefix;

        public T Current { get; private set; } = default!;

        public readonly Matches GetEnumerator() => this;

        public bool MoveNext()
        {
            if (_step == 0)
            {
                _step = 1;
                if (table._literals.TryGetValue(name, out var exact))
                {
                    Current = exact;
                    return true;
                }
            }

            if (_step == 1)
            {
                _step = 2;
                if (name != AclRule.Wildcard && table._literals.TryGetValue(AclRule.Wildcard, out var all))
                {
                    Current = all;
                    return true;
                }
            }

            if (_step == 2)
            {
                _step = 3;
                _prefix = table._prefixes.Length == 0 ? -1 : table.LongestBeginningOf(name, table.LastUpTo(name));
            }
            else
            {
                _prefix = table._shorter[_prefix];
            }

            if (_prefix < 0 || table._prefixes[_prefix].Length < shortestPrefix)
            {
                _prefix = -1;
                return false;
            }

            Current = table._ofPrefixes[_prefix];
            return true;
        }
    }
}
