using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Output;

namespace FlyMQ.Cli.Commands;

/// <summary>Shows plans and moves.</summary>
internal static class MoveAnswers
{
    private const int ListedMoves = 20,
        BarWidth = 20;

    public static Answer Of(MovePlan plan)
    {
        var moves = Grid.Of(
            plan.Moves.OrderByDescending(m => m.Bytes),
            ("topic", m => m.Topic),
            ("partition", m => m.Partition),
            ("from", m => Cell.List(m.From ?? [])),
            ("to", m => Cell.List(m.To)),
            ("copies", m => Cell.Bytes(m.Bytes))
        );
        var nodes = Grid.Of(
            plan.Nodes,
            ("node", n => n.Node),
            ("rack", n => n.Rack),
            ("replicas", n => Change(n, load => load.Replicas)),
            ("leaders", n => Change(n, load => load.Leaders)),
            ("size", n => Change(n, load => Cell.Bytes(load.Bytes)))
        );
        var report = Largest(moves)
            .Table(nodes)
            .Line()
            .Line(
                plan.Moves.Count == 0
                    ? "There is nothing to move."
                    : $"The plan changes {Words.Count(plan.Moves.Count, "partition")}, and copies {Cell.Bytes(plan.Bytes).Text}."
            );
        if (plan.Scarce > 0)
        {
            report.Line(
                $"It leaves {Words.Count(plan.Scarce, "partition")} with fewer than 3 replicas. See: flymq-cli cluster balance --replicas 3",
                Tone.Warning
            );
        }

        foreach (var node in plan.Cordon ?? [])
        {
            report.Line($"Node {node} gets no new replicas until: flymq-cli cluster uncordon {node}");
        }

        return new Answer(Json.Of(plan), moves, Staying(plan) is { } text ? report.Line(text, Tone.Warning) : report);
    }

    /// <summary>Names the partitions that a drain cannot move. Null if there are none.</summary>
    public static string? Staying(MovePlan plan) =>
        plan.Offline is [_, ..] offline
            ? $"Offline partitions cannot move: {string.Join(", ", offline.Take(ListedMoves))}"
                + (offline.Count > ListedMoves ? $" and {offline.Count - ListedMoves} more" : "")
                + ". Bring back their nodes or delete their topics, and drain again."
            : null;

    public static Answer Of(MoveProgress progress)
    {
        var moves = Grid.Of(
            progress.Moves,
            ("topic", m => m.Topic),
            ("partition", m => m.Partition),
            ("adding", m => Cell.List(m.Adding)),
            ("removing", m => Cell.List(m.Removing)),
            ("copied", m => Cell.Bytes(m.SizeUnknown ? null : m.CopiedBytes)),
            ("of", m => Cell.Bytes(m.SizeUnknown ? null : m.Bytes))
        );
        var report =
            progress.Partitions == 0
                ? new Report().Line("No move is under way.")
                : Largest(moves).Line().Line(Bar(progress, progress.Bytes));
        return new Answer(
            Json.Of(progress),
            moves,
            Obstacle(progress) is { } text ? report.Line(text, Tone.Warning) : report
        );
    }

    /// <param name="totalBytes">With those of the moves that are complete.</param>
    public static string Bar(MoveProgress progress, long totalBytes)
    {
        var left = progress.Bytes - progress.CopiedBytes;
        var percent = totalBytes == 0 ? 0 : (int)Math.Min(99, 100 * (totalBytes - left) / totalBytes);
        var bar = new string('#', percent * BarWidth / 100).PadRight(BarWidth, '-');
        var throttle = progress.Throttle is { } rate ? $", throttle {Cell.Bytes(rate, "/s").Text}" : "";
        var bound = progress.UnknownSizes > 0 ? "at least " : "";
        return $"[{bar}] {percent}% {bound}{Cell.Bytes(left).Text} left in {Words.Count(progress.Partitions, "partition")}{throttle}";
    }

    public static string? Obstacle(MoveProgress progress) =>
        progress.WaitingFor.Count == 0
            ? null
            : $"Moves wait for node {string.Join(" and ", progress.WaitingFor)}. Start it, drain it, or cancel them.";

    private static Report Largest(Grid moves)
    {
        var report = new Report().TableIfAny(moves with { Rows = [.. moves.Rows.Take(ListedMoves)] });
        return moves.Rows.Count > ListedMoves
            ? report.Line($"And {moves.Rows.Count - ListedMoves} more. -o csv lists all.")
            : report;
    }

    private static Cell Change(NodeChange node, Func<NodeLoad, Cell> figure)
    {
        var (before, after) = (figure(node.Before).Text, figure(node.After).Text);
        return before == after ? before : $"{before} -> {after}";
    }
}
