using System.Text;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Quorum.Nodes;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Cli.Tests;

/// <summary><c>cluster elect</c> at three voters and an observer.</summary>
public sealed class ElectionTests : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("flymq-cli-");
    private readonly string _secret = ClusterSecret.New();
    private readonly int _firstPort = FlyMQ.TestKit.Processes.FreePorts.Take(4);
    private readonly IRunningBroker?[] _nodes = new IRunningBroker?[5];

    [Fact]
    [Trait("long", "cluster")]
    public async Task Leaders_are_elected_as_the_preview_says()
    {
        await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3));
        await StartAsync(4);
        await UntilAsync("health", "healthy");
        (
            await TryAsync("topics create led --partitions 1 --replication-factor 2 -c min.insync.replicas=1")
        ).Succeeded();
        await MoveAsync("""{"moves": [{"topic": "led", "partition": 0, "to": [3, 4]}]}""");
        await UntilAsync("cluster moves", "No move is under way.");
        (await TryAsync("cluster elect")).Succeeded();

        await StopAsync(3);
        var refused = await TryAsync("cluster elect --topic led");
        Assert.Equal((1, "led 0 4 4 Node 3 is down or not in sync."), (refused.Code, refused.Rows[^1]));
        await StartAsync(3);
        await UntilAsync("cluster elect --topic led --dry-run", "led 0 4 3 -");
        Assert.Equal(
            ["1 of 1 partition got a new leader.", "TOPIC PARTITION OLD_LEADER LEADER PROBLEM", "led 0 4 3 -"],
            (await TryAsync("cluster elect --topic led -p 0")).Succeeded().Rows
        );

        (await TryAsync("produce led", "kept\n")).Succeeded();
        await StopAsync(4);
        (await TryAsync("produce led", "lost\n")).Succeeded();
        await StopAsync(3);
        await UntilAsync("cluster elect --unclean", "led 0 - - No replica that could lead is running.");
        await StartAsync(4);
        await UntilAsync("cluster elect --unclean --dry-run", "led 0 - 4 -");
        (await TryAsync("cluster elect --unclean", "no\n", atTerminal: true)).FailedWith("would be lost");
        var elected = (await TryAsync("cluster elect --unclean -o csv", "yes\n", atTerminal: true)).Succeeded();
        Assert.Equal("led,0,,4,", elected.Lines[^1]);
        Assert.Equal(["kept"], (await TryAsync("consume led")).Succeeded().Lines);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_nodes.OfType<IRunningBroker>().Select(node => node.DisposeAsync().AsTask()));
        _folder.Delete(recursive: true);
    }

    private string Url => $"http://127.0.0.1:{_nodes[1]!.AdminPort}";

    private string AddressOf(int node) => $"127.0.0.1:{_firstPort + node - 1}";

    private async Task StartAsync(int node)
    {
        Dictionary<string, string> flags = new()
        {
            ["data_dir"] = Path.Combine(_folder.FullName, $"{node}"),
            ["node.id"] = $"{node}",
            ["cluster.nodes"] = string.Join(',', Enumerable.Range(1, 3).Select(id => $"{id}={AddressOf(id)}")),
            ["cluster.address"] = AddressOf(node),
            ["cluster.secret"] = _secret,
            ["metadata.listen"] = AddressOf(node),
            ["listeners"] = "clients=127.0.0.1:0",
            ["admin.listen"] = "127.0.0.1:0",
            ["schemas.enabled"] = "false",
            ["observability.metrics.enabled"] = "false",
            ["security.admin_password"] = SharedBroker.Password,
            ["storage.journal_file_bytes"] = "8MiB",
            ["replication.leader_rebalance"] = "false",
            // A busy machine must not get a node fenced.
            ["replication.session_timeout_ms"] = "60000",
        };
        var config = OptionsLoader.Load(flags, [], file: null);
        Assert.Empty(config.Problems);
        _nodes[node] = await BrokerHost.StartAsync(
            config.Options!,
            NullLoggerFactory.Instance,
            new LogLevels(LogLevel.None),
            new BrokerWatch(TimeProvider.System),
            Assert.Fail,
            CancellationToken.None
        );
    }

    private async Task StopAsync(int node)
    {
        await _nodes[node]!.StopAsync(CancellationToken.None);
        await _nodes[node]!.DisposeAsync();
        _nodes[node] = null;
    }

    private async Task MoveAsync(string moves)
    {
        using var http = new HttpClient();
        var login = Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{SharedBroker.Password}"));
        http.DefaultRequestHeaders.Authorization = new("Basic", login);
        using var body = new StringContent(moves, Encoding.UTF8, "application/json");
        using var answer = await http.PostAsync($"{Url}/api/v1/cluster/moves", body);
        Assert.True(answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
    }

    private Task<CliRun> TryAsync(string line, string input = "", bool atTerminal = false) =>
        CliRun.OfAsync(
            ["--url", Url, "--password", SharedBroker.Password, .. CliRun.Split(line)],
            new MemoryStream(Encoding.UTF8.GetBytes(input)),
            atTerminal
        );

    private async Task UntilAsync(string line, string row)
    {
        var until = DateTime.UtcNow + SharedBroker.Patience;
        for (var run = await TryAsync(line); !run.Rows.Contains(row); run = await TryAsync(line))
        {
            Assert.True(DateTime.UtcNow < until, $"{line} still says:\n{run.Output}\n{run.Error}");
            await Task.Delay(100);
        }
    }
}
