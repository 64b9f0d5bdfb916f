using System.Text;

namespace FlyMQ.Broker.ClientMetrics;

/// <summary>The metrics of one push that the client was asked for and that fit the limits. Not thread-safe.</summary>
internal sealed class PushedMetrics(IReadOnlyList<string> wanted, int maxSeries)
{
    // In the order of their bytes, and none begins with another one. So only the last one that is not behind a name can be its prefix.
    private readonly List<byte[]> _wanted = Shortest(wanted);
    private readonly bool _all = wanted.Contains(WantedMetrics.All);
    private readonly Dictionary<SeriesKey, PushedValue> _values = [];

    /// <summary>The group that the client says it is a member of.</summary>
    public string GroupId { get; set; } = "";

    public IReadOnlyDictionary<SeriesKey, PushedValue> Values => _values;

    /// <summary>Points of metrics that no subscription asks this client for.</summary>
    public int Unasked { get; private set; }

    /// <summary>Points that were left out because the push had too many series, or too many repeated points.</summary>
    public int PastLimit { get; private set; }

    /// <summary>Points with the labels of another one: told twice, or told apart only by what labels leave out.</summary>
    public int Repeated { get; private set; }

    public bool IsWanted(ReadOnlySpan<byte> metric)
    {
        if (_all)
        {
            return true;
        }

        // A small push may become half a million metrics, so they are not compared with every prefix.
        var (from, to) = (0, _wanted.Count);
        while (from < to)
        {
            var middle = (from + to) / 2;
            (from, to) = metric.SequenceCompareTo(_wanted[middle]) >= 0 ? (middle + 1, to) : (from, middle);
        }

        return from > 0 && metric.StartsWith(_wanted[from - 1]);
    }

    public void CountUnasked() => Unasked++;

    /// <summary>Asked before a value's key is made, because a push of 150 bytes can unpack to 100,000 values. Counts the value if it is past the limit.</summary>
    /// <param name="value">One that is not a number says that there is none yet, and is left out.</param>
    public bool Admits(double value)
    {
        if (!double.IsFinite(value))
        {
            return false;
        }

        var isPastLimit = _values.Count >= maxSeries || Repeated >= maxSeries;
        PastLimit += isPastLimit ? 1 : 0;
        return !isPastLimit;
    }

    /// <param name="key">Which series.</param>
    /// <param name="value">A value that <see cref="Admits"/> has accepted.</param>
    /// <param name="isDelta">Whether it is to be added to what was told before. We ask for totals, but a client was perhaps asked by another broker.</param>
    public void Add(in SeriesKey key, double value, bool isDelta) => Repeated += _values.TryAdd(key, new PushedValue(value, isDelta)) ? 0 : 1;

    private static List<byte[]> Shortest(IReadOnlyList<string> prefixes)
    {
        var shortest = new List<byte[]>();
        foreach (var prefix in prefixes.Select(Encoding.UTF8.GetBytes).Order(Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b))))
        {
            if (shortest.Count == 0 || !prefix.AsSpan().StartsWith(shortest[^1]))
            {
                shortest.Add(prefix);
            }
        }

        return shortest;
    }
}

internal readonly record struct PushedValue(double Value, bool IsDelta);
