using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Growth;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Features;

/// <summary>The cluster, as the checks of its features use it.</summary>
internal sealed record FeatureScene(Load Load, ClusterChaos Chaos)
{
    private static readonly string Cli = BrokerBinary.InRepository("src/FlyMQ.Cli/bin/Release/net11.0/flymq-cli");

    public ClusterUnderTest Cluster => Load.Cluster!;

    public string Bootstrap =>
        string.Join(',', ClusterUnderTest.Ids.Select(id => $"{Cluster[id].Host}:{Cluster[id].Port}"));

    /// <summary>Runs <c>flymq-cli</c> beside the first node, and ends the run if that fails.</summary>
    /// <returns>Its output.</returns>
    public async Task<string> RunCliAsync(params string[] arguments)
    {
        string[] line =
        [
            .. Cluster.Network?.Enter(1) ?? [],
            Cli,
            $"--url=http://127.0.0.1:{Cluster[1].AdminPort}",
            $"--password={Cluster.AdminPassword}",
            .. arguments,
        ];
        using var command = new Command(line[0], line[1..]);
        var wanted = $"flymq-cli {string.Join(' ', arguments)} to succeed";
        await Chaos.UntilAsync(wanted, () => command.Ended.IsCompleted ? null : "that it runs");
        var (code, output, error) = await command.Ended;
        Chaos.Require(code == 0, wanted, $"{code}: {output}{error}");
        return output;
    }

    /// <summary>A group that checks each record of <paramref name="topic"/>, and notes its number.</summary>
    public GroupReader Follow(NumberedTopic topic, string group, SeenNumbers seen) =>
        new(
            Bootstrap,
            group,
            topic.Name,
            at => seen.Add(topic.Check(at.Partition, at.Offset, at.Message.Key, at.Message.Value)),
            topic.Report
        );
}
