using System.Globalization;
using System.Text;
using Confluent.Kafka;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Wire;
using FlyMQ.Queues;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.Limits;

/// <summary>Share groups on a broker that has the heap limit which the runtime chooses in a container of 512 MiB.</summary>
[Trait("long", "queues")]
public sealed class QueuesInSmallContainer
{
    private const long ContainerBytes = 512L << 20;

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(5);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory, InlineData("none"), InlineData("key")]
    public async Task A_million_delayed_jobs_hold_up_no_due_one_of_any_group(string order)
    {
        await using var broker = await StartAsync("many", "few");
        using (var client = await RawConnection.OpenAsync(broker.Port, Cancel))
        {
            await RawRequests.SetAsync(client, RawRequests.GroupResource, "many", "share.order", order);
        }

        var (random, nowMs) = (new Random(1), DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        Message<string, string> Delayed(int number) =>
            new()
            {
                Key = $"order-{number}",
                Value = "later",
                Headers = new()
                {
                    {
                        "flymq-deliver-at",
                        Encoding.UTF8.GetBytes(
                            (nowMs + 3_600_000 + random.Next(86_400_000)).ToString(CultureInfo.InvariantCulture)
                        )
                    },
                },
            };

        foreach (var (topic, count) in ((string, int)[])[("many", 1_000_000), ("few", 20_000)])
        {
            Produce(
                broker,
                topic,
                CompressionType.Lz4,
                Enumerable.Range(0, count).Select(Delayed).Append(new() { Key = "other", Value = "due" })
            );
        }

        await using var many = await ConnectAsync(broker, "many");
        Assert.Equal("due", await AcceptAsync(many));
        await using var few = await ConnectAsync(broker, "few");
        Assert.Equal("due", await AcceptAsync(few));
        RequireFits(broker);

        await broker.KillAsync();
        await broker.StartAgainAsync();
        Produce(
            broker,
            "many",
            CompressionType.Lz4,
            [new() { Key = "order-7", Value = "behind its key" }, new() { Key = "other", Value = "after the crash" }]
        );

        Assert.Equal(order == "key" ? "after the crash" : "behind its key", await AcceptAsync(many));
        RequireFits(broker);
    }

    [Fact]
    public async Task Twelve_workers_that_keep_an_order_open_a_huge_batch_within_the_memory()
    {
        await using var broker = await StartAsync("huge");
        using (var client = await RawConnection.OpenAsync(broker.Port, Cancel))
        {
            await RawRequests.SetAsync(client, RawRequests.GroupResource, "huge", "share.order", "key");
        }

        string[] jobs = [.. Enumerable.Range(10, 12).Select(n => $"{n}".PadRight(5_000_000))];
        var workers = await Task.WhenAll(jobs.Select(_ => ConnectAsync(broker, "huge")));
        var accepted = Task.WhenAll(workers.Select(AcceptAsync));

        Produce(
            broker,
            "huge",
            CompressionType.Gzip,
            jobs.Select(job => new Message<string, string> { Key = job[..2], Value = job })
        );

        Assert.Equal(
            jobs.Select(job => job[..2]),
            (await accepted).Select(job => job.TrimEnd()).Order(StringComparer.Ordinal)
        );
        RequireFits(broker);
        await Task.WhenAll(workers.Select(worker => worker.DisposeAsync().AsTask()));
    }

    private static async Task<BrokerProcess> StartAsync(params string[] topics)
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        var broker = await BrokerProcess.StartAsync(
            new BrokerSettings { Wrapper = ["env", $"DOTNET_GCHeapHardLimit={384 << 20:X}"] }
        );
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        foreach (var topic in topics)
        {
            Assert.Equal(0, (await RawRequests.CreateAsync(client, topic, partitions: 1)).Int16());
        }

        return broker;
    }

    private static void RequireFits(BrokerProcess broker)
    {
        var peak = ProcessFacts.PeakResidentBytes(broker.Pid);
        TestContext.Current.TestOutputHelper?.WriteLine($"{peak >> 20} MiB at most");
        Assert.InRange(peak, 0, ContainerBytes);
    }

    private static void Produce(
        BrokerProcess broker,
        string topic,
        CompressionType codec,
        IEnumerable<Message<string, string>> jobs
    )
    {
        var config = new ProducerConfig
        {
            BootstrapServers = broker.Address,
            EnableIdempotence = true,
            CompressionType = codec,
            LingerMs = 5000,
            BatchSize = 100_000_000,
            MessageMaxBytes = 100_000_000,
            QueueBufferingMaxMessages = 2_000_000,
        };
        var failures = 0;
        using var producer = new ProducerBuilder<string, string>(config).Build();
        foreach (var job in jobs)
        {
            producer.Produce(new TopicPartition(topic, 0), job, report => failures += report.Error.IsError ? 1 : 0);
        }

        Assert.Equal((0, 0), (producer.Flush(Patience), failures));
    }

    private static Task<QueueConsumer> ConnectAsync(BrokerProcess broker, string name) =>
        QueueConsumer.ConnectAsync(
            new()
            {
                BootstrapServers = broker.Address,
                Group = name,
                Topics = { name },
            },
            Cancel
        );

    private static async Task<string> AcceptAsync(QueueConsumer worker)
    {
        var job = await worker.ReadAllAsync(Cancel).FirstAsync(Cancel).AsTask().WaitAsync(Patience, Cancel);
        Assert.True(await job.AcceptAsync());
        return job.ValueText!;
    }
}
