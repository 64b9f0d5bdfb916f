using Confluent.Kafka;
using FlyMQ.TestKit.Clients;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Features;

/// <summary>
/// A topic that one idempotent producer of librdkafka fills. The record with the number n goes to the partition n % 3,
/// and must get the offset n / 3. So a reader can tell what belongs at each offset.
/// </summary>
internal sealed class NumberedTopic(Load load, string name, Func<long, (string Key, string? Value)> recordOf)
    : IAsyncDisposable
{
    public const int Partitions = 3;

    /// <summary>Keeps only seconds on the disks.</summary>
    public static readonly Dictionary<string, string> Tiered = new()
    {
        ["remote.storage.enable"] = "true",
        ["local.retention.ms"] = "5000",
        ["segment.ms"] = "5000",
        ["retention.ms"] = "-1",
    };

    private readonly CancellationTokenSource _stop = new();
    private Task _producing = Task.CompletedTask;
    private long _sent;

    public string Name => name;

    public long Sent => Interlocked.Read(ref _sent);

    public static (string, string?) Padded(long number) => ($"{number}", $"{number}".PadRight(100, '.'));

    public static long NumberAt(int partition, long offset) => (offset * Partitions) + partition;

    public static Task OnThread(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public static async Task CreateAsync(string bootstrap, string topic, Dictionary<string, string> configs)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap })
            .SetLogHandler((_, _) => { })
            .Build();
        await admin.CreateTopicsAsync([
            new()
            {
                Name = topic,
                NumPartitions = Partitions,
                ReplicationFactor = -1,
                Configs = configs,
            },
        ]);
    }

    public async Task StartAsync(string bootstrap, Dictionary<string, string> configs)
    {
        await CreateAsync(bootstrap, name, configs);
        _producing = OnThread(() => Produce(bootstrap));
    }

    public (string Key, string? Value) RecordOf(long number) => recordOf(number);

    /// <summary>Reports a record that does not belong at its offset.</summary>
    /// <returns>The number of the one that does.</returns>
    public long Check(int partition, long offset, string? key, string? value)
    {
        var number = NumberAt(partition, offset);
        if (recordOf(number) != (key, value))
        {
            load.Findings.Add(new(Wrong.Changed, name, partition, offset, $"{recordOf(number)}", $"{(key, value)}"));
        }

        return number;
    }

    public void Report(Wrong kind, string expected, string found) =>
        load.Findings.Add(new(kind, name, -1, -1, expected, found));

    /// <summary>Returns when all records that were sent are acknowledged.</summary>
    public async Task FinishAsync()
    {
        await _stop.CancelAsync();
        await _producing;
    }

    public async ValueTask DisposeAsync()
    {
        await FinishAsync();
        _stop.Dispose();
    }

    private void Produce(string bootstrap)
    {
        ProducerConfig config = new()
        {
            BootstrapServers = bootstrap,
            EnableIdempotence = true,
            MessageTimeoutMs = 0,
            LingerMs = 100,
        };
        var builder = new ProducerBuilder<string, string?>(config)
            .SetLogHandler((_, _) => { })
            .SetErrorHandler((_, error) => Require(!error.IsFatal, error));
        using var scope = Librdkafka.DestroyAtEnd(builder.Build(), out var producer);
        for (var number = 0L; !_stop.Token.WaitHandle.WaitOne(25); number = Interlocked.Increment(ref _sent))
        {
            var (key, value) = recordOf(number);
            TopicPartition partition = new(name, (int)(number % Partitions));
            producer.Produce(partition, new() { Key = key, Value = value }, report =>
                Require(!report.Error.IsError, report.Error)
            );
        }

        if (producer.Flush(TimeSpan.FromMinutes(2)) is > 0 and var left)
        {
            Report(Wrong.Unanswered, "all records to be acknowledged", $"{left} that are not");
        }
    }

    private void Require(bool isRight, Error error)
    {
        if (!isRight)
        {
            Report(Wrong.Refused, "each record to be delivered", $"{error.Code}: {error}");
        }
    }
}
