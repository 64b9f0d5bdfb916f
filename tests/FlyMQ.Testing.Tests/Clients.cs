using Confluent.Kafka;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Testing.Tests;

/// <summary>Makes clients of Confluent.Kafka that log nothing and retry soon, and ends them with the test.</summary>
internal sealed class Clients(string bootstrapServers) : IDisposable
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private readonly List<IDisposable> _made = [];

    public Clients(FlyMQInstance instance)
        : this(instance.BootstrapServers) { }

    public static async Task<List<string?>> ValuesAsync(
        FlyMQInstance instance,
        string topic,
        bool includeUncommitted = false
    ) => [.. (await instance.ReadToEndAsync(topic, includeUncommitted)).Select(record => record.ValueText)];

    public IProducer<string?, string?> Producer(ProducerConfig? config = null) =>
        Keep(new ProducerBuilder<string?, string?>(Complete(config ?? new())).SetLogHandler((_, _) => { }).Build());

    public IConsumer<string?, string?> Consumer(string group, string topic, GroupProtocol? protocol = null)
    {
        var config = new ConsumerConfig
        {
            GroupId = group,
            GroupProtocol = protocol,
            AutoOffsetReset = AutoOffsetReset.Earliest,
            EnableAutoCommit = false,
            FetchWaitMaxMs = 20,
        };
        var consumer = Keep(
            new ConsumerBuilder<string?, string?>(Complete(config)).SetLogHandler((_, _) => { }).Build()
        );
        consumer.Subscribe(topic);
        return consumer;
    }

    public void Dispose() => _made.ForEach(Librdkafka.Destroy);

    private ClientConfig Complete(ClientConfig config)
    {
        Librdkafka.EnsureLoaded();
        (config.BootstrapServers, config.ReconnectBackoffMs, config.RetryBackoffMs) = (bootstrapServers, 10, 10);
        return config;
    }

    private T Keep<T>(T client)
        where T : IDisposable
    {
        _made.Add(client);
        return client;
    }
}
