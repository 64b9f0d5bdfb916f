using System.Diagnostics;
using Confluent.Kafka;
using FlyMQ.Compatibility.Audit;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Browser;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Cluster;

/// <summary><c>flymq-cli</c> asks node 1 about a partition whose leader, node 3, hangs or dies.</summary>
[Trait("long", "cluster")]
public sealed class RecordsDuringFailover : IAsyncLifetime
{
    private const string Topic = "orders";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    private static readonly string Cli = Path.Combine(FlyMQCli.Folder, "flymq-cli");

    private ClusterProcesses _cluster = null!;

    public async ValueTask InitializeAsync()
    {
        // A busy machine must not get a node fenced.
        _cluster = await ClusterProcesses.StartAsync(
            new Dictionary<string, string>(ConsoleTab.Flags) { ["replication.session_timeout_ms"] = "15000" }
        );
        await _cluster.Admin.CreateTopicsAsync([
            new()
            {
                Name = Topic,
                NumPartitions = 1,
                ReplicasAssignments = new() { [0] = [3, 1, 2] },
            },
        ]);
        await _cluster.UntilAsync("node 3 leads", Topic, p => p is { Leader: 3, InSyncReplicas.Length: 3 });
    }

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Fact]
    public async Task Consume_leaves_a_leader_that_hangs_and_names_the_transaction_at_the_next_one()
    {
        using var kafka = new KafkaView(_cluster.Bootstrap);
        await kafka.ProduceAsync(Topic, "before");
        var config = new ProducerConfig
        {
            BootstrapServers = _cluster.Bootstrap,
            TransactionalId = "holder",
            TransactionTimeoutMs = 600_000,
        };
        using var producer = new ProducerBuilder<Null, string>(config).SetLogHandler((_, _) => { }).Build();
        producer.InitTransactions(Patience);
        producer.BeginTransaction();
        await producer.ProduceAsync(Topic, new() { Value = "inside" }, TestContext.Current.CancellationToken);
        await kafka.ProduceAsync(Topic, "behind", "further");
        // This opens the connection to the leader.
        await RunAsync("consume");

        _cluster[3].Hang();

        // The transaction's coordinator may have to move as well.
        await Until.TrueAsync(
            "the transaction has its name",
            async () =>
            {
                var run = await RunAsync("consume");
                Assert.Contains("It holds back 2 committed records.", run.Error, StringComparison.Ordinal);
                Assert.Equal((1, "before\n"), (run.ExitCode, run.Output));
                return run.Error.Contains("transaction of holder", StringComparison.Ordinal);
            },
            Patience
        );
        // librdkafka would go on waiting for a coordinator that hangs.
        await _cluster[3].KillAsync();
        producer.CommitTransaction(Patience);
        await Until.TrueAsync(
            "all records are read",
            async () =>
                (await RunAsync("consume")) is { ExitCode: 0, Lines: ["before", "inside", "behind", "further"] },
            Patience
        );
    }

    [Fact]
    public async Task Produce_writes_each_record_once_although_the_leader_dies_before_it_acknowledges()
    {
        string[] values = [.. Enumerable.Range(0, 300).Select(i => $"{i}")];
        using var process = Process.Start(
            new ProcessStartInfo(Cli, ArgumentsOf("produce"))
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        try
        {
            await WriteAsync(..100);
            await UntilStoredAsync(100);
            await WriteAsync(100..200);
            await UntilStoredAsync(200);

            // The leader waits for this follower. The pause only makes it likely that node 1 has the batch by its end.
            _cluster[2].Hang();
            await WriteAsync(200..);
            process.StandardInput.Close();
            await Task.Delay(1000, TestContext.Current.CancellationToken);
            await _cluster[3].KillAsync();
            _cluster[2].Wake();

            Assert.Equal(
                ($"Wrote 300 records to {Topic}.\n", ""),
                await process.ReadAllTextAsync().WaitAsync(Patience)
            );
        }
        finally
        {
            process.Kill();
        }

        Assert.Equal(values, (await RunAsync("consume")).Succeeded().Lines);

        Task WriteAsync(Range range) => process.StandardInput.WriteLineAsync(string.Join('\n', values[range]));

        Task UntilStoredAsync(int count) =>
            Until.TrueAsync($"{count} records", async () => (await RunAsync("consume")).Lines.Count == count, Patience);
    }

    private string[] ArgumentsOf(string command) =>
        ["--url", $"http://127.0.0.1:{_cluster[1].AdminPort}", "--password", Secrets.Right, command, Topic];

    private Task<ProgramRun> RunAsync(string command) => ProgramRun.OfAsync(Cli, ArgumentsOf(command), limit: Patience);
}
