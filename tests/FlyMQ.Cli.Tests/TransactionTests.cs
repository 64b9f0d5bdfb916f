using Confluent.Kafka;

namespace FlyMQ.Cli.Tests;

[Collection(nameof(SharedBroker))]
public sealed class TransactionTests(SharedBroker broker)
{
    [Fact]
    public async Task An_open_transaction_is_shown_and_left_to_its_producer()
    {
        await broker.CreateAsync("paid", 1, "before");
        var config = new ProducerConfig { BootstrapServers = broker.Address, TransactionalId = "pay/1" };
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        producer.InitTransactions(SharedBroker.Patience);
        producer.BeginTransaction();
        await producer.ProduceAsync("paid", new Message<Null, string> { Value = "inside" });

        Assert.Matches(
            "^pay/1 Ongoing .* paid:0$",
            (await broker.RunAsync("transactions list --state Ongoing")).Rows[1]
        );
        Assert.Contains("Partitions paid:0", (await broker.RunAsync("transactions describe pay/1")).Rows);
        Assert.Single((await broker.RunAsync("transactions producers paid")).Rows, row =>
            row.EndsWith("Z 1 no", StringComparison.Ordinal)
        );
        Assert.Empty((await broker.RunAsync("transactions producers paid --hanging")).Rows);
        Assert.Equal(["before"], (await broker.RunAsync("consume paid")).Lines);
        Assert.Equal(["before", "inside"], (await broker.RunAsync("consume paid --uncommitted")).Lines);
        (await broker.TryAsync("transactions abort paid -p 0 --start-offset 1 --yes")).FailedWith("does not hang");

        producer.CommitTransaction(SharedBroker.Patience);
        // The marker may follow the answer to the commit.
        Assert.Equal(
            ["before", "inside"],
            (await broker.RunAsync("consume paid -f -n 2").WaitAsync(SharedBroker.Patience)).Lines
        );
        Assert.Equal(["before", "inside"], broker.Values("paid"));
    }
}
