using Confluent.Kafka;

namespace FlyMQ.Cli.Tests;

/// <summary><c>consume</c> at an open transaction.</summary>
[Collection(nameof(SharedBroker))]
public sealed class HeldRecordsTests(SharedBroker broker)
{
    [Fact]
    public async Task Consume_names_the_transaction_that_holds_committed_records_back()
    {
        await broker.CreateAsync("held", 2, "before");
        var config = new ProducerConfig
        {
            BootstrapServers = broker.Address,
            TransactionalId = "holder",
            TransactionTimeoutMs = 600_000,
        };
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(SharedBroker.Patience);
        producer.BeginTransaction();
        await producer.ProduceAsync(new TopicPartition("held", 0), new Message<Null, string> { Value = "inside" });
        var alone = await broker.RunAsync("consume held");
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => broker.WriteAsync("held", $"behind {i}")));

        foreach (var options in new[] { "", "--newest-first -n 1", "--value-contains e", "--until 50" })
        {
            var run = await broker.TryAsync($"consume held {options}");
            Assert.Equal((options, 1, "before\n"), (options, run.Code, run.Output));
            Assert.Matches("Partition 0 .* offset 1.* holder.* 100 committed records", run.Error);
            Assert.Contains("--uncommitted", run.Error);
        }

        Assert.Contains("transaction of holder", alone.Error);
        foreach (var options in new[] { "--until 1", "-p 1", "-n 1", "--until 1h", "--uncommitted" })
        {
            Assert.Equal((options, ""), (options, (await broker.RunAsync($"consume held {options}")).Error));
        }

        Assert.Equal(102, (await broker.RunAsync("consume held --uncommitted")).Lines.Length);

        var output = new WatchedOutput();
        var following = CliRun.OfAsync(broker.Arguments("consume held -f -n 101"), Stream.Null, output: output);
        await output.AwaitAsync("before", following);
        producer.AbortTransaction(SharedBroker.Patience);
        var followed = (await following.WaitAsync(SharedBroker.Patience)).Succeeded();
        Assert.Contains("transaction of holder", followed.Error);
        Assert.Equal(broker.Values("held"), followed.Lines);
    }
}
