using System.Globalization;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Replication.Local;
using FlyMQ.Server.Tests.Options;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Server.Tests.Running;

public sealed class OldSnapshotTests : ILoggerProvider
{
    private readonly TempFolder _folder = new();
    private readonly LoggedLines _lines = new();
    private readonly string _secret = ClusterSecret.New();
    private readonly string _nodes = string.Join(
        ',',
        Enumerable.Range(1, 3).Select(id => $"{id}=127.0.0.1:{FlyMQ.TestKit.Processes.FreePorts.Take(1)}")
    );

    private string GenerationPath => Path.Combine(_folder.Path, "3", GenerationFile.Name);

    private int Generation => int.Parse(File.ReadAllText(GenerationPath), CultureInfo.InvariantCulture);

    public ILogger CreateLogger(string categoryName) => _lines;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_folder_with_an_earlier_generation_of_the_last_run_is_an_old_copy()
    {
        using var loggers = new LoggerFactory([this]);
        var brokers = await Task.WhenAll(StartAsync(1, loggers), StartAsync(2, loggers), StartAsync(3, loggers));
        try
        {
            await RestartAsync(() => { });
            Assert.DoesNotContain(_lines, line => line.Contains("is an old copy", StringComparison.Ordinal));

            // A generation follows when the quorum has answered for the one before.
            var copied = Generation;
            await Until.TrueAsync(() => Task.FromResult(Generation > copied + 2), "later generations");
            await RestartAsync(() => File.WriteAllText(GenerationPath, $"{copied}\n"));

            Assert.Contains(_lines, line => line.Contains("knows of its generation", StringComparison.Ordinal));
            Assert.Contains(_lines, line => line.Contains("Its replicas count as lost", StringComparison.Ordinal));
        }
        finally
        {
            await Task.WhenAll(brokers.Select(broker => broker.DisposeAsync().AsTask()));
        }

        async Task RestartAsync(Action meanwhile)
        {
            await brokers[2].DisposeAsync();
            meanwhile();
            brokers[2] = await StartAsync(3, loggers);
        }
    }

    private Task<IRunningBroker> StartAsync(int node, ILoggerFactory loggers)
    {
        var options = Loading.Accepted(
            null,
            ("node.id", $"{node}"),
            ("data_dir", Directory.CreateDirectory(Path.Combine(_folder.Path, $"{node}")).FullName),
            ("cluster.nodes", _nodes),
            ("cluster.secret", _secret),
            ("listeners", "clients=127.0.0.1:0"),
            ("storage.journal_file_bytes", $"{4 << 20}"),
            ("observability.metrics.enabled", "false"),
            ("admin.enabled", "false")
        );
        var replication = options.Replication with { GenerationInterval = TimeSpan.FromMilliseconds(1) };
        return BrokerHost
            .StartAsync(
                options with
                {
                    Replication = replication,
                },
                loggers,
                new LogLevels(LogLevel.None),
                new BrokerWatch(TimeProvider.System),
                Assert.Fail,
                CancellationToken.None
            )
            .WaitAsync(TimeSpan.FromMinutes(3));
    }
}
