using System.Collections.Concurrent;
using Confluent.Kafka;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.Clients;

/// <summary>A consumer with <c>group.protocol=consumer</c> (KIP-848) learns that the broker lacks it.</summary>
public sealed class NewerGroupProtocol
{
    [Fact]
    public async Task Librdkafka_gets_a_fatal_error_instead_of_waiting_for_ever()
    {
        SuiteEnvironment.OnlyFlyMQ();
        Librdkafka.EnsureLoaded();
        await using var broker = await BrokerProcess.StartAsync();
        var errors = new ConcurrentQueue<Error>();
        var config = new ConsumerConfig
        {
            BootstrapServers = broker.Address,
            GroupId = "newer",
            GroupProtocol = GroupProtocol.Consumer,
        };
        using var scope = Librdkafka.DestroyAtEnd(
            new ConsumerBuilder<Ignore, Ignore>(config)
                .SetErrorHandler((_, error) => errors.Enqueue(error))
                .SetLogHandler((_, _) => { })
                .Build(),
            out var consumer
        );
        consumer.Subscribe("orders");

        await Until.TrueAsync(
            "the application is told",
            () =>
            {
                try
                {
                    consumer.Consume(TimeSpan.FromMilliseconds(100));
                }
                catch (ConsumeException e)
                {
                    errors.Enqueue(e.Error);
                }

                return errors.Any(e => e.Reason.Contains("API version not supported", StringComparison.Ordinal));
            },
            describe: () => string.Join('\n', errors)
        );
    }
}
