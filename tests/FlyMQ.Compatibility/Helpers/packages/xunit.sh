set -euo pipefail
source /opt/test/prelude.sh

version_of() { grep -oP "Include=\"$1\" Version=\"\K[^\"]+" /srv/Directory.Packages.props; }
mkdir /tmp/Shop.Tests && cd /tmp/Shop.Tests
dotnet new console --no-restore && rm Program.cs
dotnet nuget add source /srv/dist --configfile /nuget.config
for package in xunit.v3 Confluent.Kafka; do dotnet add package $package --version "$(version_of $package)" --no-restore; done
dotnet add package FlyMQ.Testing
cat > OrderTests.cs << 'END'
using Confluent.Kafka;
using FlyMQ.Testing;
using Xunit;

public class OrderTests
{
    [Fact]
    public async Task Only_committed_orders_are_read()
    {
        var patience = TimeSpan.FromMinutes(1);
        await using var broker = await FlyMQBroker.StartAsync();
        var writing = new ProducerConfig { BootstrapServers = broker.BootstrapServers, TransactionalId = "shop" };
        using var producer = new ProducerBuilder<Null, string>(writing).Build();
        producer.InitTransactions(patience);
        producer.BeginTransaction();
        await producer.ProduceAsync("orders", new() { Value = "aborted" });
        producer.AbortTransaction();
        producer.BeginTransaction();
        await producer.ProduceAsync("orders", new() { Value = "committed" });
        producer.CommitTransaction();

        var reading = new ConsumerConfig { BootstrapServers = broker.BootstrapServers, GroupId = "billing", AutoOffsetReset = AutoOffsetReset.Earliest };
        using var consumer = new ConsumerBuilder<Ignore, string>(reading).Build();
        consumer.Subscribe("orders");
        Assert.Equal("committed", consumer.Consume(patience).Message.Value);
        consumer.Close();
    }
}
END
dotnet run -- -noColor > /tmp/xunit.log
grep 'Total: 1, Errors: 0, Failed: 0, Skipped: 0' /tmp/xunit.log
