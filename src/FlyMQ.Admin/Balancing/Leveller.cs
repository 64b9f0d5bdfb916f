namespace FlyMQ.Admin.Balancing;

/// <summary>Evens out the number and the bytes of the items on nodes. An item is a replica or a leadership.</summary>
/// <remarks>
/// Each step lowers the sum of the squares of all nodes' numbers and bytes, both relative to their means. So the steps
/// end, and a second run finds none.
/// </remarks>
internal sealed class Leveller
{
    /// <summary>Nodes may differ by this share of the mean bytes before that alone is worth a move.</summary>
    private const double Tolerance = 0.1;

    /// <summary>Where nodes hold much less than this, only the numbers count.</summary>
    private const double LeastMeanBytes = 1 << 20;

    private readonly long[] _sizes;
    private readonly Dictionary<int, Holding> _nodes;
    private readonly double _meanBytes,
        _meanCount;

    /// <param name="sizes">The bytes of each item, ascending. An item is known by its place here.</param>
    /// <param name="holders">The nodes that have an item now. Those not in <paramref name="nodes"/> are ignored.</param>
    /// <param name="copies">How many nodes will have an item in the end.</param>
    public Leveller(IEnumerable<int> nodes, long[] sizes, Func<int, IEnumerable<int>> holders, Func<int, int> copies)
    {
        (_sizes, _nodes) = (sizes, nodes.ToDictionary(id => id, _ => new Holding()));
        var (bytes, count) = (0.0, 0.0);
        for (var item = 0; item < sizes.Length; item++)
        {
            bytes += sizes[item] * copies(item);
            count += copies(item);
            foreach (var node in holders(item).Where(_nodes.ContainsKey))
            {
                Add(item, node);
            }
        }

        (_meanBytes, _meanCount) = (Math.Max(LeastMeanBytes, bytes / _nodes.Count), Math.Max(1, count / _nodes.Count));
    }

    /// <summary>Orders nodes by how badly an item would suit them.</summary>
    public double CostOf(int item, int node) => Weigh(_sizes[item], _nodes[node].Bytes, _nodes[node].Items.Count);

    public void Add(int item, int node)
    {
        var holding = _nodes[node];
        holding.Items.Insert(~holding.Items.BinarySearch(item), item);
        holding.Bytes += _sizes[item];
    }

    public void Remove(int item, int node)
    {
        if (_nodes.TryGetValue(node, out var holding))
        {
            holding.Items.RemoveAt(holding.Items.BinarySearch(item));
            holding.Bytes -= _sizes[item];
        }
    }

    /// <param name="tryMove">Is given an item, its node and a better one. It returns false if that is not allowed.</param>
    public void Level(Func<int, int, int, bool> tryMove, CancellationToken cancellation)
    {
        for (var hasMoved = true; hasMoved; )
        {
            hasMoved = false;
            // The pair that differs most comes first, so that no item takes a detour over a middling node.
            var pairs = new PriorityQueue<(int From, int To), double>(
                from source in _nodes.Keys
                from target in _nodes.Keys
                where source != target
                select ((source, target), Slope(source, target))
            );
            while (pairs.TryDequeue(out var pair, out var slope))
            {
                cancellation.ThrowIfCancellationRequested();
                var isOutdated = Slope(pair.From, pair.To) > slope;
                if (isOutdated || TryStep(pair.From, pair.To, tryMove))
                {
                    hasMoved |= !isOutdated;
                    pairs.Enqueue(pair, Slope(pair.From, pair.To));
                }
            }
        }
    }

    private double Slope(int from, int to) =>
        ((_nodes[to].Bytes - _nodes[from].Bytes) / _meanBytes)
        + ((_nodes[to].Items.Count - _nodes[from].Items.Count) / _meanCount);

    private double Weigh(long size, double bytes, int count) =>
        (size * bytes / (_meanBytes * _meanBytes)) + (count / (_meanCount * _meanCount));

    // The gain is highest for an item of half the surplus, and falls to both sides.
    private bool TryStep(int from, int to, Func<int, int, int, bool> tryMove)
    {
        var items = _nodes[from].Items;
        var surplusBytes = _nodes[from].Bytes - _nodes[to].Bytes - (Tolerance * _meanBytes);
        var surplusCount = items.Count - _nodes[to].Items.Count;
        var above = ~items.BinarySearch(
            -1,
            Comparer<int>.Create((item, _) => _sizes[item] < surplusBytes / 2 ? -1 : 1)
        );
        var below = above - 1;
        while (true)
        {
            var (larger, smaller) = (GainAt(above), GainAt(below));
            if (larger <= 0 && smaller <= 0)
            {
                return false;
            }

            var item = items[larger > smaller ? above++ : below--];
            if (tryMove(item, from, to))
            {
                Remove(item, from);
                Add(item, to);
                return true;
            }
        }

        double GainAt(int place) =>
            place < 0 || place >= items.Count
                ? 0
                : Weigh(_sizes[items[place]], surplusBytes - _sizes[items[place]], surplusCount - 1);
    }

    private sealed class Holding
    {
        /// <summary>Ascending, and so by size.</summary>
        public List<int> Items { get; } = [];

        public long Bytes { get; set; }
    }
}
