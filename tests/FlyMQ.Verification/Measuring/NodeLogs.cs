using System.Globalization;
using System.Text.RegularExpressions;
using FlyMQ.Verification.Clusters;

namespace FlyMQ.Verification.Measuring;

/// <summary>What the nodes have logged since this object was made. Metadata answers can miss a short fencing.</summary>
internal sealed partial class NodeLogs(ClusterUnderTest cluster)
{
    private readonly Dictionary<int, int> _earlierLines = cluster.Members.ToDictionary(
        node => node,
        node => File.ReadLines(cluster[node].LogFile).Count()
    );

    /// <summary>A node for each time that it was fenced.</summary>
    public List<int> Fenced => NodesIn(FencedLine());

    /// <summary>A node for each time that it had to give up its leaderships, and was not fenced.</summary>
    public List<int> Demoted => NodesIn(DemotedLine());

    /// <summary>The leaders of the quorum, each with its term.</summary>
    public List<(int Node, int Term)> Controllers =>
        [
            .. Matches(ControllerLine())
                .SelectMany(log => log)
                .Select(line => (Number(line, 1), Number(line, 2)))
                .Distinct(),
        ];

    private static int Number(Match line, int group) =>
        int.Parse(line.Groups[group].Value, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"Node (\d+) is fenced")]
    private static partial Regex FencedLine();

    [GeneratedRegex(@"Node (\d+) is demoted")]
    private static partial Regex DemotedLine();

    [GeneratedRegex(@"Metadata leader is node (\d+) \(term (\d+)\)")]
    private static partial Regex ControllerLine();

    // Every node logs the same events, unless it is cut off or behind.
    private List<int> NodesIn(Regex pattern) =>
        [
            .. Matches(pattern)
                .SelectMany(log => log.Select(line => Number(line, 1)).GroupBy(node => node))
                .GroupBy(times => times.Key)
                .SelectMany(logs => logs.MaxBy(times => times.Count())!)
                .Order(),
        ];

    private IEnumerable<IEnumerable<Match>> Matches(Regex pattern) =>
        _earlierLines.Select(log =>
            File.ReadLines(cluster[log.Key].LogFile).Skip(log.Value).SelectMany(line => pattern.Matches(line))
        );
}
