using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;

namespace FlyMQ.Admin.Balancing;

/// <summary>
/// Plans moves: first those that were asked for, then by racks, then by bytes and numbers, then leaders. Pure: the same
/// layout gives the same plan. A plan that is not possible ends in one of the <see cref="MoveRefusals"/>.
/// </summary>
internal sealed class MovePlanner
{
    private const int UsualReplicas = 3;

    /// <summary>Smaller partitions count as empty. Otherwise a new node would get only those that nobody uses.</summary>
    private const long LeastWeighedBytes = 1 << 20;

    private readonly Dictionary<int, LayoutNode> _nodes;

    /// <summary>The nodes that may get replicas.</summary>
    private readonly int[] _takers;
    private readonly Dictionary<int, long> _roomBytes;

    /// <summary>The smallest first. A place here is also one in the next three.</summary>
    private readonly LayoutPartition[] _partitions;
    private readonly long[] _sizes;
    private readonly long[] _weights;
    private readonly List<int>[] _targets;
    private readonly Leveller _replicas;

    private MovePlanner(ClusterLayout layout, IReadOnlyCollection<int> drained, int leastReplicas)
    {
        _nodes = layout.Nodes.ToDictionary(n => n.Id);
        _takers =
        [
            .. layout
                .Nodes.Where(n => n is { IsUp: true, IsCordoned: false })
                .Select(n => n.Id)
                .Except(drained)
                .Order(),
        ];
        _roomBytes = layout.Nodes.ToDictionary(n => n.Id, n => n.RoomBytes);
        // Among partitions of one size the topics take turns, so that each gives its share to a new node.
        var counts = layout.Partitions.CountBy(p => p.Topic).ToDictionary();
        _partitions =
        [
            .. layout
                .Partitions.OrderBy(WeightOf)
                .ThenBy(p => (p.Index + 0.5) / counts[p.Topic])
                .ThenBy(p => p.Topic, StringComparer.Ordinal),
        ];
        _sizes = Array.ConvertAll(_partitions, p => p.Bytes);
        _weights = Array.ConvertAll(_partitions, WeightOf);
        _targets = Array.ConvertAll(_partitions, p => p.Replicas.ToList());
        _replicas = new Leveller(_takers, _weights, p => _targets[p], p => Math.Max(leastReplicas, _targets[p].Count));
    }

    private IEnumerable<int> LargestFirst => Enumerable.Range(0, _partitions.Length).Reverse();

    /// <param name="leastReplicas">Partitions with fewer get this many.</param>
    public static MovePlan Balance(ClusterLayout layout, int leastReplicas, CancellationToken cancellation)
    {
        var planner = new MovePlanner(layout, [], leastReplicas);
        var up = layout.Nodes.Where(n => n.IsUp).Select(n => n.Id);
        if (layout.Partitions.SelectMany(p => p.Replicas).Except(up).Order().ToList() is [var down, ..])
        {
            throw MoveRefusals.Because($"Node {down} has replicas, and is not up. Start it or drain it first.");
        }

        foreach (var partition in planner.LargestFirst)
        {
            planner.Raise(partition, leastReplicas);
            planner.SpreadOverRacks(partition);
        }

        planner._replicas.Level(planner.TryMove, cancellation);
        planner.LevelLeaders(planner.IsSettled, cancellation);
        return planner.ToPlan();
    }

    /// <summary>Moves the replicas of some nodes, which may be down, and no others. It skips offline partitions.</summary>
    public static MovePlan Drain(ClusterLayout layout, IReadOnlyCollection<int> drained, CancellationToken cancellation)
    {
        var planner = new MovePlanner(layout, drained, leastReplicas: 1);
        foreach (var partition in planner.LargestFirst.Where(p => !planner._partitions[p].IsOffline))
        {
            var target = planner._targets[partition];
            var replicas = target.Count;
            target.RemoveAll(drained.Contains);
            planner.Raise(partition, replicas);
        }

        planner.LevelLeaders(planner.IsChanged, cancellation);
        return planner.ToPlan() with
        {
            Cordon = [.. drained.Distinct().Order()],
            Offline =
            [
                .. from partition in layout.Partitions
                where partition.IsOffline && partition.Replicas.Any(drained.Contains)
                orderby partition.Topic, partition.Index
                select partition.Name,
            ],
        };
    }

    private static long WeightOf(LayoutPartition partition) =>
        partition.Bytes < LeastWeighedBytes ? 0 : partition.Bytes;

    private bool IsSettled(int partition) => _partitions[partition] is { IsMoving: false, IsOffline: false };

    private bool IsChanged(int partition) => !_targets[partition].SequenceEqual(_partitions[partition].Replicas);

    private void Raise(int partition, int replicas)
    {
        var (target, about) = (_targets[partition], _partitions[partition]);
        while (target.Count < replicas)
        {
            if (about.IsOffline)
            {
                throw MoveRefusals.Offline(about);
            }

            var free = _takers.Except(target).ToList();
            if (free.Count == 0)
            {
                throw MoveRefusals.Because(
                    $"{about.Name} would have {target.Count} of {replicas} replicas, because no further node is up. Add a node first."
                        + Cordons.Notice(
                            _nodes.Values.Where(n => n.IsCordoned).Select(n => n.Id).Except(about.Replicas)
                        )
                );
            }

            // A full disk is no reason to give up a rack.
            var apart = free.FindAll(node => InRackOf(partition, node) == 0);
            var suited = apart.Count > 0 ? apart : free;
            var taker = BestOf(suited, partition) ?? throw NoRoom(partition, suited.MaxBy(node => _roomBytes[node]));
            target.Add(taker);
            _roomBytes[taker] -= BytesToCopy(partition, taker);
            _replicas.Add(partition, taker);
        }
    }

    private ApiException NoRoom(int partition, int node) =>
        MoveRefusals.NoRoom(_nodes[node], _nodes[node].RoomBytes - _roomBytes[node] + _sizes[partition]);

    private void SpreadOverRacks(int partition)
    {
        var givers = _targets[partition].Where(_takers.Contains);
        foreach (var from in givers.OrderByDescending(node => _replicas.CostOf(partition, node)).ToList())
        {
            if (
                InRackOf(partition, from) > 1
                && BestOf(_takers.Where(node => InRackOf(partition, node) == 0), partition) is { } to
                && TryMove(partition, from, to)
            )
            {
                _replicas.Remove(partition, from);
                _replicas.Add(partition, to);
            }
        }
    }

    private int? BestOf(IEnumerable<int> nodes, int partition) =>
        nodes
            .Where(node => Fits(partition, node))
            .OrderBy(node => _replicas.CostOf(partition, node))
            .Cast<int?>()
            .FirstOrDefault();

    private bool TryMove(int partition, int from, int to)
    {
        var target = _targets[partition];
        if (target.Contains(to) || !IsSettled(partition) || !Fits(partition, to) || CrowdsRack(partition, from, to))
        {
            return false;
        }

        target[target.IndexOf(from)] = to;
        _roomBytes[from] += BytesToCopy(partition, from);
        _roomBytes[to] -= BytesToCopy(partition, to);
        return true;
    }

    private bool CrowdsRack(int partition, int from, int to) =>
        _nodes[from].Rack != _nodes[to].Rack && InRackOf(partition, to) >= InRackOf(partition, from);

    /// <summary>The partition's replicas in a node's rack. Nodes without a rack count as one rack.</summary>
    private int InRackOf(int partition, int node) =>
        _targets[partition].Count(other => _nodes[other].Rack == _nodes[node].Rack);

    // A replica that leaves frees nothing, because the others may arrive before it has gone.
    private long BytesToCopy(int partition, int node) =>
        _partitions[partition].Replicas.Contains(node) ? 0 : _sizes[partition];

    private bool Fits(int partition, int node) => BytesToCopy(partition, node) <= _roomBytes[node];

    private void LevelLeaders(Func<int, bool> mayChange, CancellationToken cancellation)
    {
        new Leveller(_takers, _weights, p => [_targets[p][0]], _ => 1).Level(TryLead, cancellation);

        bool TryLead(int partition, int from, int to)
        {
            var target = _targets[partition];
            var place = target.IndexOf(to);
            if (place < 0 || !mayChange(partition))
            {
                return false;
            }

            (target[0], target[place]) = (to, from);
            return true;
        }
    }

    private MovePlan ToPlan()
    {
        var moves = LargestFirst
            .Where(IsChanged)
            .Select(MoveOf)
            .OrderBy(m => m.Topic, StringComparer.Ordinal)
            .ThenBy(m => m.Partition)
            .ToList();
        var (before, after) = (LoadsOf(p => _partitions[p].Replicas), LoadsOf(p => _targets[p]));
        return new MovePlan(
            moves,
            moves.Sum(m => m.Bytes),
            [.. _nodes.Keys.Order().Select(id => new NodeChange(id, _nodes[id].Rack, before[id], after[id]))],
            _takers.Length < UsualReplicas ? 0 : _targets.Count(target => target.Count < UsualReplicas)
        );
    }

    private PartitionMove MoveOf(int partition)
    {
        var (about, target) = (_partitions[partition], _targets[partition]);
        return new PartitionMove(
            about.Topic,
            about.Index,
            target,
            [.. about.Replicas],
            target.Sum(node => BytesToCopy(partition, node))
        );
    }

    private Dictionary<int, NodeLoad> LoadsOf(Func<int, IEnumerable<int>> replicasOf)
    {
        var loads = _nodes.Keys.ToDictionary(id => id, _ => new NodeLoad(0, 0, 0));
        foreach (var partition in LargestFirst)
        {
            foreach (var (place, node) in replicasOf(partition).Index())
            {
                var (replicas, leaders, bytes) = loads[node];
                loads[node] = new NodeLoad(replicas + 1, leaders + (place == 0 ? 1 : 0), bytes + _sizes[partition]);
            }
        }

        return loads;
    }
}
