using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Protocol;

namespace FlyMQ.Admin.Balancing;

/// <summary>Judges moves right before they start, whether they were planned or written by hand. Pure.</summary>
internal static class MoveRules
{
    /// <returns>The moves that change something, each with its origin. So a request can be repeated.</returns>
    /// <exception cref="ApiException">One is refused, and with it all.</exception>
    public static List<PartitionMove> Accept(ClusterLayout layout, IReadOnlyList<PartitionMove> moves)
    {
        var nodes = layout.Nodes.ToDictionary(n => n.Id);
        var partitions = layout.Partitions.ToDictionary(p => (p.Topic, p.Index));
        HashSet<(string, int)> seen = [];
        Dictionary<int, long> incoming = [];
        List<PartitionMove> accepted = [];
        foreach (var move in moves)
        {
            if (move is null || !seen.Add((move.Topic, move.Partition)))
            {
                throw ApiException.Bad("moves has a null, or names a partition twice.");
            }

            // A topic that was deleted since the plan was made needs no move.
            var partition = partitions.GetValueOrDefault((move.Topic, move.Partition));
            if (partition is null && move.From is null)
            {
                throw ApiException.Of(ErrorCode.UnknownTopicOrPartition, $"Partition {move.Partition} of {move.Topic}");
            }

            if (partition is null || move.To.SequenceEqual(partition.Replicas))
            {
                continue;
            }

            Check(partition, move, nodes);
            accepted.Add(move with { From = partition.Replicas });
            foreach (var node in move.To.Except(partition.Replicas))
            {
                incoming[node] = incoming.GetValueOrDefault(node) + partition.Bytes;
            }
        }

        return incoming.Where(i => i.Value > nodes[i.Key].RoomBytes).ToList() is [var (full, bytes), ..]
            ? throw MoveRefusals.NoRoom(nodes[full], bytes)
            : accepted;
    }

    private static void Check(LayoutPartition partition, PartitionMove move, Dictionary<int, LayoutNode> nodes)
    {
        if (!move.To.All(nodes.ContainsKey) || move.To.Distinct().Count() < move.To.Count)
        {
            throw ApiException.Bad(
                $"The nodes for {partition.Name} are not accepted. Accepted, each once: {string.Join(", ", nodes.Keys)}"
            );
        }

        if (move.From?.SequenceEqual(partition.Replicas) == false)
        {
            throw MoveRefusals.Because($"{partition.Name} has got other replicas since the plan was made. Plan again.");
        }

        if (partition.IsOffline)
        {
            throw MoveRefusals.Offline(partition);
        }

        if (move.To.Except(partition.Replicas).Where(node => !nodes[node].IsUp).ToList() is [var down, ..])
        {
            throw MoveRefusals.Because($"Node {down} is not up, so it cannot take {partition.Name}.");
        }

        if (Cordons.Notice(move.To.Except(partition.Replicas).Where(node => nodes[node].IsCordoned)) is [_, ..] notice)
        {
            throw MoveRefusals.Because($"{partition.Name} cannot move there.{notice}");
        }

        var (left, needed) = (
            move.To.Count(node => nodes[node].IsUp),
            Math.Min(partition.MinInSync, partition.Replicas.Length)
        );
        if (left < needed)
        {
            throw MoveRefusals.Because(
                $"{partition.Name} would have too few replicas that are up: {left}, and min.insync.replicas asks for {needed}."
            );
        }
    }
}
