using FlyMQ.Hosting.Running;
using FlyMQ.Quorum.Nodes;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>A cluster in this process. The nodes 1 to 3 vote.</summary>
internal sealed class LocalNodes : IAsyncDisposable
{
    private readonly TempFolder _folder = new();
    private readonly string _voters = string.Join(
        ',',
        Enumerable.Range(1, 3).Select(id => $"{id}=127.0.0.1:{FreePorts.Take(1)}")
    );
    private readonly string _secret = ClusterSecret.New();
    private readonly Dictionary<int, IRunningBroker> _running = [];

    public IRunningBroker this[int node] => _running[node];

    public async Task StartAsync(int[] nodes, Func<int, (string, string)[]>? settingsOf = null)
    {
        var started = await Task.WhenAll(
            nodes.Select(id =>
                SharedBroker.StartAsync(
                    Path.Combine(_folder.Path, $"{id}"),
                    [
                        ("node.id", $"{id}"),
                        ("cluster.nodes", _voters),
                        ("cluster.secret", _secret),
                        ("listeners", "clients=127.0.0.1:0"),
                        // A busy machine must not get a node fenced.
                        ("replication.session_timeout_ms", "60000"),
                        .. settingsOf?.Invoke(id) ?? [],
                    ]
                )
            )
        );
        foreach (var (id, broker) in nodes.Zip(started))
        {
            _running.Add(id, broker);
        }
    }

    public async Task StopAsync(int node)
    {
        await _running[node].StopAsync(CancellationToken.None);
        await _running[node].DisposeAsync();
        _running.Remove(node);
    }

    /// <summary>Runs <c>flymq-cli</c> against node 1.</summary>
    public Task<ProgramRun> CliAsync(string line) =>
        ProgramRun.OfAsync(
            Path.Combine(Repository.Root, "src/FlyMQ.Cli/bin/Release/net11.0/flymq-cli"),
            [.. line.Split(' '), $"--url=http://127.0.0.1:{this[1].AdminPort}", $"--password={Api.Password}"],
            limit: TimeSpan.FromMinutes(2)
        );

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_running.Values.Select(broker => broker.DisposeAsync().AsTask()));
        _folder.Dispose();
    }
}
