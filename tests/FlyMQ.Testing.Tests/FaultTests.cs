using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Confluent.Kafka;
using FlyMQ.Client;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;

namespace FlyMQ.Testing.Tests;

public sealed class FaultTests
{
    private static FlyMQOptions Topics => new() { Topics = { new("orders"), new("other") } };

    [Fact]
    public async Task Chosen_errors_reach_the_producer_in_their_order_and_only_in_their_topic()
    {
        await using var broker = await FlyMQBroker.StartAsync(Topics);
        using var clients = new Clients(broker);
        var producer = clients.Producer(new() { MessageSendMaxRetries = 0 });
        broker.FailNextProduce(ProduceError.InvalidRecord, "orders", count: 2);
        broker.FailNextProduce((ProduceError)ErrorCode.PolicyViolation, "orders");

        await producer.ProduceAsync("other", new() { Value = "spared" });
        foreach (var expected in new[] { ErrorCode.InvalidRecord, ErrorCode.InvalidRecord, ErrorCode.PolicyViolation })
        {
            var error = await Assert.ThrowsAsync<ProduceException<string?, string?>>(() =>
                producer.ProduceAsync("orders", new() { Value = "refused" })
            );
            Assert.Equal(expected, error.Error.Code);
        }

        await producer.ProduceAsync("orders", new() { Value = "stored" });
        Assert.Equal(["stored"], await Clients.ValuesAsync(broker, "orders"));
        Assert.Equal(["spared"], await Clients.ValuesAsync(broker, "other"));
    }

    [Fact]
    public async Task An_idempotent_producer_loses_and_reorders_nothing_when_its_first_batches_fail()
    {
        await using var broker = await FlyMQBroker.StartAsync(Topics);
        using var clients = new Clients(broker);
        var producer = clients.Producer(
            new()
            {
                EnableIdempotence = true,
                BatchNumMessages = 1,
                LingerMs = 0,
            }
        );
        broker.FailNextProduce(ProduceError.NotEnoughReplicas);
        List<string?> sent = [.. Enumerable.Range(0, 4).Select(i => $"{i}")];

        await Task.WhenAll(sent.Select(value => producer.ProduceAsync("orders", new() { Value = value })));

        Assert.Equal(sent, await Clients.ValuesAsync(broker, "orders"));
    }

    [Theory]
    [InlineData(ProduceError.RequestTimedOut, false)]
    [InlineData(ProduceError.NotEnoughReplicasAfterAppend, false)]
    [InlineData(ProduceError.RequestTimedOut, true)]
    public async Task An_error_after_the_append_doubles_a_record_unless_the_producer_is_idempotent(
        ProduceError error,
        bool isIdempotent
    )
    {
        await using var broker = await FlyMQBroker.StartAsync(Topics);
        using var clients = new Clients(broker);
        var producer = clients.Producer(new() { EnableIdempotence = isIdempotent });
        broker.FailNextProduce(error, "orders");

        await producer.ProduceAsync("orders", new() { Value = "v" });

        Assert.Equal(isIdempotent ? ["v"] : ["v", "v"], await Clients.ValuesAsync(broker, "orders"));
    }

    [Fact]
    public async Task The_other_topic_of_a_failing_request_is_stored()
    {
        await using var broker = await FlyMQBroker.StartAsync(Topics);
        using var socket = await ConnectAsync(broker);
        var connection = new KafkaConnection(socket.GetStream(), "test", 1 << 20);
        var topics = (await connection.AskAsync(new MetadataRequest { Topics = null }, default)).Topics;
        using var builder = new RecordBatchBuilder();
        var batch = builder.Append(timestampMs: 0, key: null, "both"u8.ToArray()).Build();
        var request = new ProduceRequest
        {
            Acks = -1,
            TopicData =
            [
                .. topics.Select(t => new ProduceRequest.TopicProduceData
                {
                    TopicId = t.TopicId,
                    PartitionData = [new() { Records = new(batch) }],
                }),
            ],
        };
        broker.FailNextProduce(ProduceError.KafkaStorageError, "orders");

        var answer = await connection.AskAsync(request, default);

        Assert.Equal(
            [("orders", 56), ("other", 0)],
            answer
                .Responses.Select(r =>
                    (topics.Single(t => t.TopicId == r.TopicId).Name, (int)r.PartitionResponses[0].ErrorCode)
                )
                .Order()
        );
        Assert.Empty(await broker.ReadToEndAsync("orders"));
        Assert.Equal(["both"], await Clients.ValuesAsync(broker, "other"));
    }

    [Fact]
    public async Task A_dropped_connection_is_gone_and_a_new_one_works()
    {
        await using var broker = await FlyMQBroker.StartAsync(Topics);
        for (var round = 0; round < 2; round++)
        {
            using var socket = await ConnectAsync(broker);
            var connection = new KafkaConnection(socket.GetStream(), "test", 1 << 20);
            var known = await connection.AskAsync(new MetadataRequest { Topics = null }, default);
            Assert.Equal(["orders", "other"], known.Topics.Select(t => t.Name).Order());

            broker.DropConnections();

            await Assert.ThrowsAnyAsync<IOException>(() => connection.AskAsync(new MetadataRequest(), default));
        }
    }

    [Fact]
    public async Task A_slow_disk_delays_the_producers_of_its_broker_only()
    {
        await using var slow = await FlyMQBroker.StartAsync(Topics);
        await using var quick = await FlyMQBroker.StartAsync(Topics);
        using var ofSlow = new Clients(slow);
        using var ofQuick = new Clients(quick);
        var producer = ofSlow.Producer();
        await producer.ProduceAsync("orders", new() { Value = "before" });

        slow.SlowDisk(TimeSpan.FromMilliseconds(300));
        var began = Stopwatch.GetTimestamp();
        await producer.ProduceAsync("orders", new() { Value = "late" });
        Assert.InRange(Stopwatch.GetElapsedTime(began).TotalMilliseconds, 300, double.MaxValue);

        slow.SlowDisk(Timeout.InfiniteTimeSpan);
        var hanging = producer.ProduceAsync("orders", new() { Value = "hung" });
        await ofQuick.Producer().ProduceAsync("orders", new() { Value = "quick" });
        await Task.Delay(100);
        Assert.False(hanging.IsCompleted);
        slow.SlowDisk(TimeSpan.Zero);
        await hanging;

        Assert.Equal(["before", "late", "hung"], await Clients.ValuesAsync(slow, "orders"));
        Assert.Equal(["quick"], await Clients.ValuesAsync(quick, "orders"));
        // A broker restarts and ends even so.
        slow.SlowDisk(Timeout.InfiniteTimeSpan);
        await slow.RestartAsync();
    }

    private static async Task<TcpClient> ConnectAsync(FlyMQBroker broker)
    {
        var socket = new TcpClient();
        await socket.ConnectAsync(IPEndPoint.Parse(broker.BootstrapServers));
        return socket;
    }
}
