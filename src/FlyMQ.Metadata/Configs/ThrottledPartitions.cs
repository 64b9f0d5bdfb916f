using System.Globalization;

namespace FlyMQ.Metadata.Configs;

/// <summary>The partitions that a topic's list of throttled replicas names on one node.</summary>
public sealed class ThrottledPartitions
{
    public static readonly ThrottledPartitions None = new([]);

    private static readonly ThrottledPartitions All = new([]);

    private readonly int[] _sorted;

    private ThrottledPartitions(int[] sorted) => _sorted = sorted;

    public bool Contains(int partition) => this == All || Array.BinarySearch(_sorted, partition) >= 0;

    /// <param name="list">Pairs of <c>partition:broker</c>, or <c>*</c>.</param>
    internal static ThrottledPartitions Parse(ReadOnlySpan<char> list, int nodeId)
    {
        List<int> partitions = [];
        foreach (var range in list.Split(','))
        {
            var pair = list[range].Trim();
            if (pair is "*")
            {
                return All;
            }

            if (
                pair.IndexOf(':') is > 0 and var colon
                && int.TryParse(pair[(colon + 1)..], CultureInfo.InvariantCulture, out var broker)
                && broker == nodeId
                && int.TryParse(pair[..colon], CultureInfo.InvariantCulture, out var partition)
            )
            {
                partitions.Add(partition);
            }
        }

        return partitions.Count == 0 ? None : new([.. partitions.Order()]);
    }
}
