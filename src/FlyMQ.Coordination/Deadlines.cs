using FlyMQ.Protocol;

namespace FlyMQ.Coordination;

/// <summary>The next deadline of each entry of a shard, in order. Neither a request nor a tick has to look through all entries.</summary>
internal sealed class Deadlines
{
    private readonly Dictionary<string, long> _known = new(StringComparer.Ordinal);
    private readonly SortedSet<(long AtMs, string Entry)> _ordered = new(Comparer<(long AtMs, string Entry)>.Create(
        static (x, y) => x.AtMs == y.AtMs ? string.CompareOrdinal(x.Entry, y.Entry) : x.AtMs.CompareTo(y.AtMs)));

    /// <summary><see cref="long.MaxValue"/> without any.</summary>
    public long Next => _ordered.Count == 0 ? long.MaxValue : _ordered.Min.AtMs;

    /// <summary><see cref="long.MaxValue"/> for an entry without a deadline.</summary>
    public long Of(string entry) => _known.GetValueOrDefault(entry, long.MaxValue);

    /// <param name="entry">The entry's name.</param>
    /// <param name="atMs"><see cref="long.MaxValue"/> for an entry that has no deadline, or is gone.</param>
    public void Set(string entry, long atMs)
    {
        if (_known.Remove(entry, out var before))
        {
            _ordered.Remove((before, entry));
            _known.ShrinkIfSparse();
        }

        if (atMs != long.MaxValue)
        {
            _known.Add(entry, atMs);
            _ordered.Add((atMs, entry));
        }
    }

    /// <summary>The entries whose deadline has passed.</summary>
    public List<string> Until(long nowMs) => [.. _ordered.TakeWhile(d => d.AtMs <= nowMs).Select(d => d.Entry)];
}
