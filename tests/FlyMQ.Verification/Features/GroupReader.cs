using Confluent.Kafka;
using FlyMQ.TestKit.Clients;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Features;

/// <summary>A group of librdkafka with <c>group.protocol=consumer</c>. Each member leaves after a while, and a new one joins.</summary>
internal sealed class GroupReader : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _members;

    /// <param name="take">Gets each record at least once, on any thread.</param>
    /// <param name="report">Gets the errors that end a consumer.</param>
    public GroupReader(
        string bootstrap,
        string group,
        string topic,
        Action<ConsumeResult<string?, string?>> take,
        Action<Wrong, string, string> report
    )
    {
        ConsumerConfig config = new()
        {
            BootstrapServers = bootstrap,
            GroupId = group,
            GroupProtocol = GroupProtocol.Consumer,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        _members = Task.WhenAll(Repeat(TimeSpan.FromSeconds(70)), Repeat(TimeSpan.FromSeconds(190)));

        Task Repeat(TimeSpan life) =>
            NumberedTopic.OnThread(() =>
            {
                while (!_stop.IsCancellationRequested)
                {
                    Consume(DateTime.UtcNow + life);
                }
            });

        void Consume(DateTime end)
        {
            var builder = new ConsumerBuilder<string?, string?>(config).SetLogHandler((_, _) => { });
            using var scope = Librdkafka.DestroyAtEnd(builder.Build(), out var consumer);
            consumer.Subscribe(topic);
            while (DateTime.UtcNow < end && !_stop.IsCancellationRequested)
            {
                try
                {
                    if (consumer.Consume(100) is { } record)
                    {
                        take(record);
                    }
                }
                catch (ConsumeException error)
                {
                    report(Wrong.Refused, $"a record for {group}", $"{error.Error.Code}: {error.Message}");
                    break;
                }
            }

            consumer.Close();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _members;
        _stop.Dispose();
    }
}
