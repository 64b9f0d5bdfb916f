using Confluent.Kafka;
using FlyMQ.TestKit.Telemetry;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Testing.Tests;

public sealed class BrokerTests
{
    private static FlyMQOptions Orders => new() { Topics = { new("orders") } };

    [Fact]
    public async Task A_record_is_read_with_all_its_parts()
    {
        await using var broker = await FlyMQBroker.StartAsync(new() { Topics = { new("orders", partitions: 3) } });
        using var clients = new Clients(broker);
        var producer = clients.Producer(new() { CompressionType = CompressionType.Zstd });
        var text = new string('ü', 100_000);
        var full = new Message<string?, string?>
        {
            Key = "k",
            Value = text,
            Timestamp = new(1234, TimestampType.CreateTime),
            Headers = new() { { "h", [1, 2] }, { "h", null } },
        };
        await producer.ProduceAsync(new TopicPartition("orders", 2), full);
        await producer.ProduceAsync(new TopicPartition("orders", 0), new() { Key = "" });

        var records = await broker.ReadToEndAsync("orders");

        Assert.Equal(
            [(0, 0L, "", null), (2, 0L, "k", text)],
            records.Select(r => (r.Partition, r.Offset, r.KeyText, r.ValueText))
        );
        Assert.Equal(1234, records[1].TimestampMs);
        Assert.Equal([new("h", [1, 2]), new("h", null)], records[1].Headers);
    }

    [Fact]
    public async Task A_topic_larger_than_the_brokers_memory_is_read_in_order_after_a_restart()
    {
        await using var broker = await FlyMQBroker.StartAsync(Orders);
        using var clients = new Clients(broker);
        var producer = clients.Producer(new() { EnableIdempotence = true });
        List<string?> sent = [.. Enumerable.Range(0, 200).Select(i => $"{i}".PadRight(100_000, '.'))];
        await Task.WhenAll(sent.Select(value => producer.ProduceAsync("orders", new() { Value = value })));
        var address = broker.BootstrapServers;

        await broker.RestartAsync();

        Assert.Equal(address, broker.BootstrapServers);
        await producer.ProduceAsync("orders", new() { Value = "after" });
        Assert.Equal([.. sent, "after"], await Clients.ValuesAsync(broker, "orders"));
    }

    [Fact]
    public async Task A_stopped_broker_says_so_and_takes_the_waiting_record_when_it_is_back()
    {
        await using var broker = await FlyMQBroker.StartAsync(Orders);
        using var clients = new Clients(broker);
        await broker.StopAsync();
        var producing = clients.Producer().ProduceAsync("orders", new() { Value = "waited" });

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => broker.ReadToEndAsync("orders"));
        Assert.Equal("No broker is running.", error.Message);
        await broker.RestartAsync();
        await producing;
        Assert.Equal(["waited"], await Clients.ValuesAsync(broker, "orders"));
    }

    [Fact]
    public async Task Transactions_are_read_and_awaited_as_a_consumer_sees_them()
    {
        await using var broker = await FlyMQBroker.StartAsync(Orders);
        using var clients = new Clients(broker);
        var producer = clients.Producer(new() { TransactionalId = "shop" });
        producer.InitTransactions(Clients.Patience);
        foreach (var (value, commits) in new[] { ("lost", false), ("kept", true), ("lost too", false) })
        {
            producer.BeginTransaction();
            await producer.ProduceAsync("orders", new() { Value = value });
            (commits ? producer.CommitTransaction : (Action)producer.AbortTransaction)();
            Assert.Equal(value == "lost" ? [] : ["kept"], await Clients.ValuesAsync(broker, "orders"));
        }

        producer.BeginTransaction();
        await producer.ProduceAsync("orders", new() { Value = "open" });

        Assert.Equal(["kept"], await Clients.ValuesAsync(broker, "orders"));
        Assert.Equal(
            ["lost", "kept", "lost too", "open"],
            await Clients.ValuesAsync(broker, "orders", includeUncommitted: true)
        );
        var consumer = clients.Consumer("billing", "orders");
        var read = consumer.Consume(Clients.Patience);
        Assert.Equal("kept", read.Message.Value);
        consumer.Commit(read);
        await broker.WaitUntilConsumedAsync("billing", "orders");
    }

    [Fact]
    public async Task The_wait_for_a_group_ends_with_its_last_commit()
    {
        await using var broker = await FlyMQBroker.StartAsync(new() { Topics = { new("orders", partitions: 2) } });
        using var clients = new Clients(broker);
        var producer = clients.Producer();
        foreach (var partition in new[] { 0, 1, 1 })
        {
            await producer.ProduceAsync(new TopicPartition("orders", partition), new() { Value = "v" });
        }

        var consumer = clients.Consumer("billing", "orders");
        var waiting = broker.WaitUntilConsumedAsync("billing", "orders");
        var read = Enumerable
            .Range(0, 3)
            .Select(_ => consumer.Consume(Clients.Patience))
            .OrderBy(r => r.Partition.Value)
            .ToList();
        foreach (var record in read)
        {
            await Task.Delay(50);
            Assert.False(
                waiting.IsCompleted,
                $"The wait has ended before the commit of {record.TopicPartitionOffset}."
            );
            consumer.Commit(record);
        }

        await waiting;
    }

    [Fact]
    public async Task A_listener_with_SASL_and_access_rules_keeps_clients_out_and_not_the_test()
    {
        var options = new FlyMQOptions
        {
            Topics = { new("orders") },
            Settings =
            {
                ["listeners"] = "open=127.0.0.1:0,guarded=127.0.0.1:0",
                ["security.protocols"] = "guarded=SASL_PLAINTEXT",
                ["security.admin_password"] = "open sesame",
                ["authorization.enabled"] = "true",
            },
        };
        await using var broker = await FlyMQBroker.StartAsync(options);
        using var anonymous = new Clients(broker);
        using var known = new Clients(broker.BootstrapServersOf("guarded"));
        var login = new ProducerConfig
        {
            SecurityProtocol = SecurityProtocol.SaslPlaintext,
            SaslMechanism = SaslMechanism.Plain,
            SaslUsername = "admin",
            SaslPassword = "open sesame",
        };

        await known.Producer(login).ProduceAsync("orders", new() { Value = "known" });
        var refused = await Assert.ThrowsAsync<ProduceException<string?, string?>>(() =>
            anonymous.Producer().ProduceAsync("orders", new() { Value = "unknown" })
        );

        Assert.Equal(ErrorCode.TopicAuthorizationFailed, refused.Error.Code);
        Assert.Equal(["known"], await Clients.ValuesAsync(broker, "orders"));
    }

    [Fact]
    public async Task A_topic_gets_its_configs_and_an_ordinary_life_logs_no_warning()
    {
        var log = new LogLines();
        await using (var broker = await FlyMQBroker.StartAsync(new() { LoggerFactory = log }))
        {
            await broker.CreateTopicAsync(new("small") { Configs = { ["max.message.bytes"] = "100" } });
            using var clients = new Clients(broker);
            var refused = await Assert.ThrowsAsync<ProduceException<string?, string?>>(() =>
                clients.Producer().ProduceAsync("small", new() { Value = new('x', 200) })
            );
            Assert.Equal(ErrorCode.MsgSizeTooLarge, refused.Error.Code);
            await broker.RestartAsync();
        }

        Assert.Contains(log.All, line => line.Category == "FlyMQ.Metadata");
        Assert.Empty(log.All.Where(line => line.Level >= LogLevel.Warning).ToList());
    }

    [Fact]
    public async Task A_logger_that_throws_does_not_stop_the_broker_and_is_reported_at_the_end()
    {
        var log = new LogLines { Fault = new InvalidOperationException("There is no currently active test.") };
        var broker = await FlyMQBroker.StartAsync(new() { LoggerFactory = log, Topics = { new("orders") } });
        Assert.Empty(await broker.ReadToEndAsync("orders"));

        var error = await Assert.ThrowsAsync<InvalidOperationException>(async () => await broker.DisposeAsync());

        Assert.Same(log.Fault, error.InnerException);
        await broker.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => broker.RestartAsync());
    }
}
