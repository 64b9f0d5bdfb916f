using System.Net.Sockets;
using System.Text;
using Confluent.Kafka;
using FlyMQ.Admin.Contracts;
using FlyMQ.Client;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Diagnosis;

/// <summary>
/// A group and a topic of the same name, with librdkafka's clients. One node coordinates the group, another leads the
/// topic, and the third is asked.
/// </summary>
internal sealed class LateGroup : IAsyncDisposable
{
    private readonly CancellationTokenSource _ending = new();
    private readonly List<Task> _running = [];
    private readonly string _servers;
    private readonly IProducer<byte[]?, byte[]?> _producer;

    private LateGroup(ThreeNodes cluster, string name, int coordinator)
    {
        (Name, Leader) = (name, 1 + (coordinator % 3));
        var asked = 1 + (Leader % 3);
        (Api, Kafka, _servers) = (
            cluster[asked],
            new Kafka(cluster.PortOf(asked)),
            $"127.0.0.1:{cluster.PortOf(asked)}"
        );
        _producer = Kafka.Producer(new ProducerConfig { LingerMs = 0, EnableIdempotence = true });
    }

    public string Name { get; }

    public int Leader { get; }

    public Api Api { get; }

    public Kafka Kafka { get; }

    public static async Task<LateGroup> CreateAsync(ThreeNodes cluster, string name, int partitions = 1)
    {
        var group = new LateGroup(cluster, name, await CoordinatorAsync(cluster, name));
        await ThreeNodes.CreateAsync(group.Kafka, name, [.. Enumerable.Repeat(group.Leader, partitions)]);
        return group;
    }

    /// <summary>Each record gets a batch of its own.</summary>
    public async Task ProduceAsync(int count, int partition = 0, string? key = null, int bytes = 1)
    {
        for (var i = 0; i < count; i++)
        {
            var record = new Message<byte[]?, byte[]?>
            {
                Key = key is null ? null : Encoding.UTF8.GetBytes(key),
                Value = new byte[bytes],
            };
            await _producer.ProduceAsync(new TopicPartition(Name, partition), record);
        }
    }

    /// <summary>A subscribed consumer that commits only when it is told to.</summary>
    public IConsumer<Ignore, Ignore> Join(string client, Action<ConsumerConfig>? change = null)
    {
        var config = new ConsumerConfig
        {
            BootstrapServers = _servers,
            GroupId = Name,
            ClientId = client,
            EnableAutoCommit = false,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            FetchWaitMaxMs = 100,
            HeartbeatIntervalMs = 300,
        };
        change?.Invoke(config);
        // With a handler, the consumer takes part in a rebalance only while it polls.
        var consumer = new ConsumerBuilder<Ignore, Ignore>(config).SetPartitionsRevokedHandler((_, _) => { }).Build();
        consumer.Subscribe(Name);
        return consumer;
    }

    /// <summary>Repeats a step on a thread of its own, until the test ends.</summary>
    /// <param name="consumer">It is closed at the end.</param>
    public void Repeat(int pauseMs, Action step, IConsumer<Ignore, Ignore>? consumer = null) =>
        _running.Add(
            Task.Factory.StartNew(
                () =>
                {
                    using (consumer)
                    {
                        do
                        {
                            step();
                        } while (!_ending.Token.WaitHandle.WaitOne(pauseMs));
                        consumer?.Close();
                    }
                },
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default
            )
        );

    /// <summary>Waits for the first cause, which has to be the only one.</summary>
    public async Task<Finding> CauseAsync(string reason)
    {
        var diagnosis = await UntilAsync(d => d.Causes.Count > 0);
        Assert.Equal([reason], diagnosis.Causes.Select(cause => cause.Reason));
        Assert.Equal(("late", diagnosis.Causes[0].Summary), (diagnosis.Status, diagnosis.Summary));
        return diagnosis.Causes[0];
    }

    public async Task<GroupDiagnosis> UntilAsync(Func<GroupDiagnosis, bool> isWanted)
    {
        await Api.UntilAsync<Page<FlyMQ.Admin.Contracts.GroupInfo>>($"groups?q={Name}", groups =>
            groups.Items.Any(g => g.Id == Name && g.Topics.Count > 0)
        );
        var diagnosis = await Api.UntilAsync<GroupDiagnosis>(
            $"groups/{Name}/why",
            d => isWanted(d) || _running.Exists(task => task.IsFaulted),
            pauseMs: 500
        );
        await Task.WhenAll(_running.Where(task => task.IsFaulted));
        TestContext.Current.TestOutputHelper?.WriteLine(System.Text.Json.JsonSerializer.Serialize(diagnosis));
        return diagnosis;
    }

    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await Task.WhenAll(_running);
        _producer.Dispose();
        Kafka.Dispose();
        _ending.Dispose();
    }

    private static async Task<int> CoordinatorAsync(ThreeNodes cluster, string group)
    {
        using var patience = new CancellationTokenSource(Kafka.Patience);
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", cluster.PortOf(1), patience.Token);
        var connection = new KafkaConnection(client.GetStream(), "finder", 1 << 20);
        while (true)
        {
            var answer = await connection.AskAsync(
                new FindCoordinatorRequest { CoordinatorKeys = [group] },
                patience.Token
            );
            if (answer.Coordinators is [{ ErrorCode: Protocol.ErrorCode.None } found])
            {
                return found.NodeId;
            }

            await Task.Delay(100, patience.Token);
        }
    }
}
