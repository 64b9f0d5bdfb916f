using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Server.Tests.Options;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Running;

public sealed class ClusterStartTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private readonly TempFolder _folder = new();
    private readonly string _nodes = $"1=127.0.0.1:{FreePort()},2=127.0.0.1:{FreePort()},3=127.0.0.1:{FreePort()}";

    public ClusterStartTests() => File.WriteAllText(SecretFile, ClusterSecret.New() + "\n");

    private string SecretFile => Path.Combine(_folder.Path, "secret");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Only_the_founder_makes_a_password_and_a_wiped_folder_gets_a_new_directory_id()
    {
        var brokers = await Task.WhenAll(StartAsync(1), StartAsync(2), StartAsync(3)).WaitAsync(Patience);
        try
        {
            Assert.Equal([true, false, false], brokers.Select(broker => broker.NewAdminPassword is not null));
            Assert.Equal(
                [Path.Combine(FolderOf(1), AdminUser.FileName)],
                Directory.GetFiles(_folder.Path, AdminUser.FileName, SearchOption.AllDirectories)
            );
            var (cluster, directory) = (PropertyOf(1, "cluster.id"), PropertyOf(1, "directory.id"));
            Assert.Equal((cluster, cluster), (PropertyOf(2, "cluster.id"), PropertyOf(3, "cluster.id")));

            await brokers[0].DisposeAsync();
            brokers = brokers[1..];
            Directory.Delete(FolderOf(1), recursive: true);
            brokers = [await StartAsync(1).WaitAsync(Patience), .. brokers];

            Assert.Null(brokers[0].NewAdminPassword);
            Assert.Equal(cluster, PropertyOf(1, "cluster.id"));
            Assert.NotEqual(directory, PropertyOf(1, "directory.id"));
        }
        finally
        {
            await Task.WhenAll(brokers.Select(broker => broker.DisposeAsync().AsTask()));
        }
    }

    [Fact]
    public async Task A_waiting_node_tells_its_health_check_for_whom_and_ends_when_it_is_told_to()
    {
        var watch = new BrokerWatch(TimeProvider.System);
        using var stop = new CancellationTokenSource(Patience);
        var starting = StartAsync(2, watch, cancellation: stop.Token);
        while (
            watch.WaitsFor?.Invoke()?.StartsWith("Node 2 waits for node 1 and node 3.", StringComparison.Ordinal)
            != true
        )
        {
            await Task.Delay(10, stop.Token);
        }

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting.WaitAsync(Patience));
    }

    [Fact]
    public async Task A_single_nodes_folder_without_a_vote_and_an_unusable_secret_file_are_refused()
    {
        await (await StartAsync(4, nodes: "")).DisposeAsync();
        Assert.Contains("holds the metadata of a single node", await RefusalAsync(), StringComparison.Ordinal);

        File.WriteAllText(SecretFile, "short\n");
        Assert.Contains($"{SecretFile} has fewer than 32 characters", await RefusalAsync(), StringComparison.Ordinal);
        File.Delete(SecretFile);
        Assert.Contains($"{SecretFile} cannot be read", await RefusalAsync(), StringComparison.Ordinal);

        async Task<string> RefusalAsync() => (await Assert.ThrowsAsync<StartException>(() => StartAsync(4))).Message;
    }

    private static int FreePort() => FlyMQ.TestKit.Processes.FreePorts.Take(1);

    private string FolderOf(int node) => Path.Combine(_folder.Path, $"{node}");

    private string PropertyOf(int node, string key) =>
        File.ReadLines(Path.Combine(FolderOf(node), FolderIdentity.FileName))
            .Single(line => line.StartsWith($"{key}=", StringComparison.Ordinal));

    private Task<IRunningBroker> StartAsync(
        int node,
        BrokerWatch? watch = null,
        string? nodes = null,
        CancellationToken cancellation = default
    ) =>
        BrokerHost.StartAsync(
            Loading.Accepted(
                null,
                ("node.id", $"{node}"),
                ("data_dir", Directory.CreateDirectory(FolderOf(node)).FullName),
                ("cluster.nodes", nodes ?? _nodes),
                ("cluster.secret_file", SecretFile),
                ("listeners", "clients=localhost:0"),
                ("storage.journal_file_bytes", $"{4 << 20}"),
                ("observability.metrics.enabled", "false"),
                ("admin.enabled", "false")
            ),
            NullLoggerFactory.Instance,
            new LogLevels(LogLevel.None),
            watch ?? new BrokerWatch(TimeProvider.System),
            Assert.Fail,
            cancellation
        );
}
