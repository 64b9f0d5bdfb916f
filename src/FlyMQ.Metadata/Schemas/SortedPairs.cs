using System.Collections.Immutable;

namespace FlyMQ.Metadata.Schemas;

/// <summary>An immutable table in which a key has any number of values.</summary>
internal sealed class SortedPairs<TKey, TValue>
    where TKey : struct, IComparable<TKey>
    where TValue : struct, IComparable<TValue>
{
    private readonly ImmutableSortedSet<Pair> _pairs;

    public SortedPairs()
        : this([]) { }

    private SortedPairs(ImmutableSortedSet<Pair> pairs) => _pairs = pairs;

    public SortedPairs<TKey, TValue> With(TKey key, TValue value) => new(_pairs.Add(new Pair(key, value)));

    public SortedPairs<TKey, TValue> Without(TKey key, TValue value) => new(_pairs.Remove(new Pair(key, value)));

    /// <summary>A key's values in their order.</summary>
    /// <param name="after">Only those after this one, which the table may not have.</param>
    public IEnumerable<TValue> Of(TKey key, TValue? after = null)
    {
        for (
            var i = ~_pairs.IndexOf(new Pair(key, after));
            i < _pairs.Count && _pairs[i] is var pair && pair.Key.CompareTo(key) == 0;
            i++
        )
        {
            yield return pair.Value!.Value;
        }
    }

    // A class, so that all tables share the native code of the set.
    /// <param name="value">Null comes before all values of its key.</param>
    private sealed class Pair(TKey key, TValue? value) : IComparable<Pair>
    {
        public TKey Key => key;

        public TValue? Value => value;

        public int CompareTo(Pair? other) =>
            key.CompareTo(other!.Key) is var order and not 0 ? order
            : value is { } own && other.Value is { } others ? own.CompareTo(others)
            : value.HasValue.CompareTo(other.Value.HasValue);
    }
}
