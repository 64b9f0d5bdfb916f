using System.Text.Json.Nodes;
using FlyMQ.Verification.Clusters;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Growth;

/// <summary>Starts and stops the nodes of a cluster under load, and runs <c>flymq-cli cluster</c>.</summary>
internal sealed class Operator(Load load, ClusterChaos chaos, RealClients clients)
{
    private static readonly string Cli = BrokerBinary.InRepository("src/FlyMQ.Cli/bin/Release/net11.0/flymq-cli");

    public Load Load => load;

    public ClusterChaos Chaos => chaos;

    public ClusterUnderTest Cluster => load.Cluster!;

    /// <summary>Starts nodes of this commit with empty folders, at new addresses.</summary>
    public void StartNew(params int[] nodes)
    {
        Cluster.Note($"new nodes {string.Join(',', nodes)}");
        Array.ForEach(nodes, node => Cluster.Add(node, BrokerBinary.Path));
        Array.ForEach(nodes, chaos.Start);
    }

    /// <summary>Stops a node with SIGTERM, and starts a program over its folder.</summary>
    /// <param name="mayPause">False if clients must go on while the node is down.</param>
    public async Task RestartAsync(int node, string binary, bool mayPause = false)
    {
        Cluster.Note($"restart of node {node} with {binary}");
        await chaos.StopAsync(node);
        await (mayPause ? Task.CompletedTask : ProgressAsync());
        Cluster[node].Binary = binary;
        chaos.Start(node);
    }

    /// <summary>Waits until all replicas are in sync, and all clients have got further.</summary>
    public async Task SettleAsync()
    {
        await chaos.HealAsync();
        await ProgressAsync();
    }

    public async Task ProgressAsync()
    {
        var (commits, ofApplication) = (Interlocked.Read(ref load.Tally.Commits), clients.Progress());
        await chaos.ProgressAsync();
        await chaos.UntilAsync("commits of groups", () =>
            Interlocked.Read(ref load.Tally.Commits) > commits ? null : "none"
        );
        await chaos.UntilAsync("librdkafka to go on", ofApplication);
    }

    public Task UntilReplicasAsync(string wanted, Func<int[], bool> isRight) =>
        chaos.UntilAsync(wanted, () =>
            Cluster
                .Routes.Replicas()
                .Where(p => !isRight(p.Value))
                .Select(p => $"{p.Key} on {string.Join(',', p.Value)}")
                .FirstOrDefault()
        );

    /// <summary>Runs a command against a node.</summary>
    /// <returns>Its standard output.</returns>
    public async Task<string> RunAsync(int node, string line, string says = "", int code = 0)
    {
        using var command = Begin(node, line);
        return await EndAsync(command, says, code);
    }

    public async Task<JsonNode> AskAsync(int node, string line) =>
        JsonNode.Parse(await RunAsync(node, $"{line} --output json"))!;

    public Command Begin(int node, string line)
    {
        Cluster.Note($"cluster {line}, at node {node}");
        var url = $"http://127.0.0.1:{Cluster[node].AdminPort}";
        return new Command(Cli, ["--url", url, "--password", Cluster.AdminPassword, "cluster", .. line.Split(' ')]);
    }

    public async Task<string> EndAsync(Command command, string says, int code = 0)
    {
        await chaos.UntilAsync("the command to end", () => command.Ended.IsCompleted ? null : "that it runs");
        var (ended, output, error) = await command.Ended;
        var said = output + error;
        await File.AppendAllTextAsync(
            Path.Combine(Cluster.Folder, "commands.log"),
            $"==== {Cluster.Situation}\n{said}"
        );
        chaos.Require(
            ended == code && said.Contains(says, StringComparison.Ordinal),
            $"exit code {code} and \"{says}\"",
            $"{ended}:\n{said}"
        );
        return output;
    }
}
