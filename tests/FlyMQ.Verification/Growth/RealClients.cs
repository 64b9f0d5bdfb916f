using System.Collections.Concurrent;
using System.Globalization;
using Confluent.Kafka;
using FlyMQ.TestKit.Clients;
using FlyMQ.Verification.Model;
using FlyMQ.Verification.Running;

namespace FlyMQ.Verification.Growth;

/// <summary>
/// An application on librdkafka: a producer at its defaults, an idempotent one, and a consumer in a group. Every error
/// that it is shown is a finding, but for the notice that a connection has closed.
/// </summary>
internal sealed class RealClients(Load load, string bootstrap) : IAsyncDisposable
{
    private const string Topic = "application";
    private const string Plain = "plain";
    private const string Idempotent = "idempotent";
    private const int Partitions = 6;
    private static readonly string Padding = new('.', 1000);

    private readonly CancellationTokenSource _stopProducing = new();
    private readonly CancellationTokenSource _stopReading = new();
    private readonly ConcurrentDictionary<string, (int Partition, long Offset)> _acknowledged = [];
    private readonly ConcurrentDictionary<(int Partition, long Offset), string> _followed = [];
    private readonly List<Task> _producers = [];
    private readonly List<Task> _consumers = [];
    private readonly Lock _gate = new();
    private long _sent;
    private long _longestDeliveryMs;

    public string Summary =>
        $"librdkafka: {_acknowledged.Count} records, {_acknowledged.Values.Count(place => place.Offset < 0)} without an offset, "
        + $"the slowest acknowledged after {_longestDeliveryMs} ms";

    public async Task StartAsync()
    {
        Librdkafka.EnsureLoaded();
        using (var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = bootstrap }).Build())
        {
            await admin.CreateTopicsAsync([
                new()
                {
                    Name = Topic,
                    NumPartitions = Partitions,
                    ReplicationFactor = -1,
                },
            ]);
        }

        _producers.AddRange(OnThread(() => Produce(Plain)), OnThread(() => Produce(Idempotent)));
        _consumers.Add(OnThread(() => Consume("follower", _followed)));
    }

    /// <summary>Returns a check that is null once the consumer has got a record of each partition that is written from now on.</summary>
    public Func<string?> Progress()
    {
        var first = Interlocked.Read(ref _sent);
        return () =>
            _followed.Where(read => NumberOf(read.Value) > first).DistinctBy(read => read.Key.Partition).Count()
                is < Partitions
                    and var few
                ? $"new records of only {few} partitions"
                : null;
    }

    /// <summary>Ends the producers. The consumer, and a new one that reads everything, must have all records.</summary>
    /// <param name="until">Waits until a check returns null.</param>
    public async Task VerifyAsync(Func<string, Func<string?>, Task> until)
    {
        await _stopProducing.CancelAsync();
        await Task.WhenAll(_producers);
        if (_acknowledged.Count != _sent)
        {
            Report(Wrong.Unanswered, $"{_sent} acknowledgements", $"{_acknowledged.Count}");
        }

        ConcurrentDictionary<(int Partition, long Offset), string> again = [];
        _consumers.Add(OnThread(() => Consume("latecomer", again)));
        foreach (var read in new[] { _followed, again })
        {
            await until("librdkafka to read all records", () =>
                _acknowledged.Keys.Except(read.Values).FirstOrDefault()
            );
            Check(read);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopProducing.CancelAsync();
        await _stopReading.CancelAsync();
        await Task.WhenAll(_producers.Concat(_consumers));
        _stopProducing.Dispose();
        _stopReading.Dispose();
    }

    private static Task OnThread(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static bool IsIdempotent(string key) => key.StartsWith(Idempotent, StringComparison.Ordinal);

    private static long NumberOf(string key) => long.Parse(key.AsSpan(key.IndexOf(' ')), CultureInfo.InvariantCulture);

    private void Check(ConcurrentDictionary<(int Partition, long Offset), string> read)
    {
        // An idempotent producer reports no offset for a batch whose success it infers from the answer to the next one.
        var placed = _acknowledged.Where(record => record.Value.Offset != Offset.Unset || !IsIdempotent(record.Key));
        foreach (var (key, place) in placed.Where(record => read.GetValueOrDefault(record.Value) != record.Key))
        {
            Report(Wrong.Offset, $"{key} at {place}", read.GetValueOrDefault(place, "nothing"));
        }

        var once = read.Where(record => IsIdempotent(record.Value));
        foreach (var partition in once.OrderBy(record => record.Key).GroupBy(record => record.Key.Partition))
        {
            var pairs = partition.Zip(partition.Skip(1));
            foreach (
                var (before, after) in pairs.Where(pair => NumberOf(pair.First.Value) >= NumberOf(pair.Second.Value))
            )
            {
                Report(Wrong.Order, $"a later record after {before}", $"{after}");
            }
        }
    }

    private void Produce(string name)
    {
        ProducerConfig config = new()
        {
            BootstrapServers = bootstrap,
            EnableIdempotence = name == Idempotent ? true : null,
        };
        var builder = new ProducerBuilder<string, string>(config)
            .SetErrorHandler((_, error) => Notice(name, error))
            .SetLogHandler((_, line) => Log(name, line.Message));
        using var scope = Librdkafka.DestroyAtEnd(builder.Build(), out var producer);
        while (!_stopProducing.Token.WaitHandle.WaitOne(20))
        {
            var (key, sentAt) = ($"{name} {Interlocked.Increment(ref _sent)}", Environment.TickCount64);
            try
            {
                producer.Produce(Topic, new() { Key = key, Value = key + Padding }, report => Take(report, sentAt));
            }
            catch (KafkaException error)
            {
                Report(Wrong.Refused, $"{key} to be sent", $"{error.Error.Code}: {error.Message}");
            }
        }

        producer.Flush(TimeSpan.FromMinutes(1));
    }

    private void Take(DeliveryReport<string, string> report, long sentAt)
    {
        if (report.Error.IsError)
        {
            Report(Wrong.Refused, $"{report.Key} to be delivered", $"{report.Error.Code}: {report.Error}");
            return;
        }

        _acknowledged[report.Key] = (report.Partition.Value, report.Offset.Value);
        lock (_gate)
        {
            _longestDeliveryMs = Math.Max(_longestDeliveryMs, Environment.TickCount64 - sentAt);
        }
    }

    private void Consume(string group, ConcurrentDictionary<(int, long), string> read)
    {
        ConsumerConfig config = new()
        {
            BootstrapServers = bootstrap,
            GroupId = group,
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        var builder = new ConsumerBuilder<string, string>(config)
            .SetErrorHandler((_, error) => Notice(group, error))
            .SetLogHandler((_, line) => Log(group, line.Message));
        using var scope = Librdkafka.DestroyAtEnd(builder.Build(), out var consumer);
        consumer.Subscribe(Topic);
        while (!_stopReading.IsCancellationRequested)
        {
            try
            {
                if (consumer.Consume(100) is not { Message: var record } at)
                {
                    continue;
                }

                // A group may read a record again after a rebalance.
                var first = read.GetOrAdd((at.Partition.Value, at.Offset.Value), record.Key);
                if (first != record.Key || record.Value != first + Padding)
                {
                    Report(Wrong.Changed, $"{first} at {at.TopicPartitionOffset}", record.Value);
                }
            }
            catch (ConsumeException error)
            {
                Report(Wrong.Refused, $"a record for {group}", $"{error.Error.Code}: {error.Message}");
            }
        }
    }

    private void Notice(string client, Error error)
    {
        if (error.IsFatal || error.Code is not (ErrorCode.Local_Transport or ErrorCode.Local_AllBrokersDown))
        {
            Report(Wrong.Refused, $"no error for {client}", $"{error.Code}: {error}");
        }
    }

    private void Log(string client, string line)
    {
        lock (_gate)
        {
            File.AppendAllText(
                Path.Combine(load.Folder, "librdkafka.log"),
                $"{DateTime.UtcNow:HH:mm:ss.fff} {client}: {line}\n"
            );
        }
    }

    private void Report(Wrong kind, string expected, string found) =>
        load.Findings.Add(new Finding(kind, Topic, -1, -1, expected, found));
}
