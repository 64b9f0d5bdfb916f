using System.Text;
using Confluent.Kafka;
using Confluent.SchemaRegistry.Serdes;
using FlyMQ.Queues;
using FlyMQ.TestKit.Clients;
using GenericRecord = Avro.Generic.GenericRecord;

namespace FlyMQ.Verification.Mirrors.Shop;

/// <summary>
/// One run of a shop at one site. Producers write orders, clicks, prices and jobs. A classic group books each order as a
/// debit and a credit in one transaction, a group of KIP-848 audits orders and clicks, and a worker does the jobs.
/// Any refusal fails the run.
/// </summary>
/// <param name="run">Goes into the keys, which are unique so.</param>
internal sealed class ShopApplications(ShopAddress address, string run, ShopWork work) : IAsyncDisposable
{
    public const string OrdersTopic = "shop.orders",
        Clicks = "shop.clicks",
        Prices = "shop.prices",
        Debits = "shop.debits",
        Credits = "shop.credits",
        Jobs = "shop.jobs",
        Bank = "shop.bank",
        Auditors = "shop.auditors";

    /// <summary>The values of jobs.</summary>
    public const string Good = "good",
        Bad = "bad",
        Tomorrow = "tomorrow";

    private const int JobsAhead = 200;

    private static readonly TimeSpan Step = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopsProducing = new(),
        _stops = new(),
        _isLost = new();

    private readonly List<Task> _producers = [],
        _consumers = [];

    /// <param name="pricesEnd">The end of the compacted topic, whose offsets decide its records.</param>
    public void Start(long pricesEnd)
    {
        _producers.Add(Run(ProduceOrders));
        _producers.Add(Run(() => Produce(Clicks, n => Message($"{run} {n}", new string('x', 500)))));
        _producers.Add(Run(() => Produce(Prices, n => Price(pricesEnd + n))));
        _producers.Add(Run(() => Produce(Jobs, Job)));
        _consumers.AddRange(Run(Book), Run(Audit), Run(() => WorkAsync().GetAwaiter().GetResult()));
    }

    /// <summary>Throws the failure of an application.</summary>
    public Task CheckAsync() => Task.WhenAll(_producers.Concat(_consumers).Where(task => task.IsCompleted));

    /// <summary>Waits until all their records are acknowledged.</summary>
    public Task StopProducersAsync()
    {
        _stopsProducing.Cancel();
        return Task.WhenAll(_producers);
    }

    /// <summary>The site is about to be lost. Failures count no more, and the applications go on until they are disposed.</summary>
    public void ExpectDisaster() => _isLost.Cancel();

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_stopsProducing.CancelAsync(), _stops.CancelAsync());

        // librdkafka may wait for the brokers of a lost site without a limit.
        var ended = Task.WhenAll(_producers.Concat(_consumers));
        await (_isLost.IsCancellationRequested ? await Task.WhenAny(ended, Task.Delay(10 * Step)) : ended);
    }

    private static Message<string, byte[]?> Message(string key, string? value) =>
        new() { Key = key, Value = value is null ? null : Encoding.UTF8.GetBytes(value) };

    private static Message<string, byte[]?> Price(long offset)
    {
        var (key, value) = MirroredApplication.CompactedAt(offset);
        return Message(key, value);
    }

    /// <summary>A job that may run has its earliest time in its value.</summary>
    private Message<string, byte[]?> Job(int number)
    {
        AwaitWorker(number);
        var (kind, delay) = (number % 20) switch
        {
            3 => (Bad, TimeSpan.Zero),
            5 => (Tomorrow, TimeSpan.FromDays(1)),
            7 => (Good, TimeSpan.FromSeconds(15)),
            _ => (Good, TimeSpan.Zero),
        };
        var due = $"{(DateTimeOffset.UtcNow + delay).ToUnixTimeMilliseconds()}";
        var job = Message($"{run} {number}", $"{kind} {due}");
        job.Headers = delay == TimeSpan.Zero ? [] : [new Header("flymq-deliver-at", Encoding.UTF8.GetBytes(due))];
        return job;
    }

    /// <summary>Bounds the backlog. The worker does one job at a time, which a slow machine does not do as often as they come.</summary>
    private void AwaitWorker(int number)
    {
        while (
            number % 20 == 0
            && number >= JobsAhead
            && work.TimesOf(Jobs, $"{run} {number - JobsAhead}") == 0
            && !_stopsProducing.Token.WaitHandle.WaitOne(25)
        ) { }
    }

    private Task Run(Action application) =>
        Task.Factory.StartNew(
            () =>
            {
                try
                {
                    application();
                }
                catch (Exception e) when (_isLost.IsCancellationRequested && e is not Xunit.Sdk.XunitException)
                {
                    TestContext.Current.SendDiagnosticMessage($"An application has ended with its site: {e.Message}");
                }
            },
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );

    private IDisposable NewProducer(ProducerConfig config, out IProducer<string, byte[]?> producer) =>
        Librdkafka.DestroyAtEnd(
            new ProducerBuilder<string, byte[]?>(address.Kafka(config)).SetLogHandler((_, _) => { }).Build(),
            out producer
        );

    private IDisposable NewConsumer(ConsumerConfig config, out IConsumer<string, byte[]> consumer)
    {
        // A group that had lost its offsets would skip all that it has not read.
        config.AutoOffsetReset = run == "first" ? AutoOffsetReset.Earliest : AutoOffsetReset.Error;
        return Librdkafka.DestroyAtEnd(
            new ConsumerBuilder<string, byte[]>(address.Kafka(config)).SetLogHandler((_, _) => { }).Build(),
            out consumer
        );
    }

    private void Produce(string topic, Func<int, Message<string, byte[]?>> recordOf)
    {
        using var scope = NewProducer(
            new() { EnableIdempotence = true, CompressionType = CompressionType.Lz4 },
            out var producer
        );
        Error? failure = null;
        for (var number = 0; !_stopsProducing.Token.WaitHandle.WaitOne(25); number++)
        {
            producer.Produce(topic, recordOf(number), report => failure ??= report.Error.IsError ? report.Error : null);
            ThrowIfFailed();
        }

        while (!_isLost.IsCancellationRequested && producer.Flush(Step) > 0) { }

        ThrowIfFailed();

        void ThrowIfFailed() => _ = failure is null ? 0 : throw new KafkaException(failure);
    }

    private void ProduceOrders()
    {
        using var registry = address.NewRegistry();
        var serializer = new AvroSerializer<GenericRecord>(registry);
        Produce(OrdersTopic, number =>
            new()
            {
                Key = $"{run} {number}",
                Value = serializer
                    .SerializeAsync(Orders.Of(run, number), new(MessageComponentType.Value, OrdersTopic))
                    .GetAwaiter()
                    .GetResult(),
            }
        );
    }

    private void Audit()
    {
        using var registry = address.NewRegistry();
        var deserializer = new AvroDeserializer<GenericRecord>(registry);
        using var scope = NewConsumer(
            new()
            {
                GroupId = Auditors,
                GroupProtocol = GroupProtocol.Consumer,
                AutoCommitIntervalMs = 300,
                EnableAutoOffsetStore = false,
            },
            out var consumer
        );
        consumer.Subscribe([OrdersTopic, Clicks]);
        while (!_stops.IsCancellationRequested)
        {
            if (consumer.Consume(100) is not { } record)
            {
                continue;
            }

            if (record.Topic == OrdersTopic)
            {
                var order = deserializer.DeserializeAsync(
                    record.Message.Value,
                    isNull: false,
                    new(MessageComponentType.Value, OrdersTopic)
                );
                Orders.Check(record.Message.Key, order.GetAwaiter().GetResult());
            }

            work.Note(record.Topic, record.Message.Key);
            consumer.StoreOffset(record);
        }

        Leave(consumer);
    }

    private void Book()
    {
        using var producing = NewProducer(new() { TransactionalId = Bank, LingerMs = 0 }, out var producer);
        using var consuming = NewConsumer(new() { GroupId = Bank, EnableAutoCommit = false }, out var consumer);
        Repeat(producer.InitTransactions);
        consumer.Subscribe(OrdersTopic);
        while (!_stops.IsCancellationRequested)
        {
            List<ConsumeResult<string, byte[]>> orders = [];
            while (orders.Count < 50 && consumer.Consume(orders.Count == 0 ? 100 : 0) is { } order)
            {
                orders.Add(order);
            }

            if (orders.Count == 0)
            {
                continue;
            }

            producer.BeginTransaction();
            foreach (var key in orders.Select(order => order.Message.Key))
            {
                // The halves of a booking go to partitions that have nothing to do with each other.
                producer.Produce(Debits, Message(key, "debit"));
                producer.Produce(
                    new TopicPartition(Credits, Random.Shared.Next(MirroredApplication.Partitions)),
                    Message(key, "credit")
                );
            }

            var next = orders
                .GroupBy(order => order.TopicPartition)
                .Select(read => new TopicPartitionOffset(read.Key, read.Last().Offset + 1))
                .ToList();
            Repeat(limit => producer.SendOffsetsToTransaction(next, consumer.ConsumerGroupMetadata, limit));
            Repeat(producer.CommitTransaction);
        }

        Leave(consumer);
    }

    private async Task WorkAsync()
    {
        await using var queue = await JoinAsync();
        try
        {
            await foreach (var job in queue.ReadAllAsync(_stops.Token))
            {
                var (kind, dueMs) = (job.ValueText!.Split(' ')[0], long.Parse(job.ValueText.Split(' ')[1]));
                Assert.True(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() >= dueMs, $"{job.KeyText} has run early.");
                work.Note(Jobs, job.KeyText!);
                await (kind == Bad ? job.RejectAsync() : job.AcceptAsync()).WaitAsync(_stops.Token);
            }
        }
        catch (OperationCanceledException) when (_stops.IsCancellationRequested)
        {
            // The run is over.
        }
    }

    private async Task<QueueConsumer> JoinAsync()
    {
        while (true)
        {
            try
            {
                return await QueueConsumer.ConnectAsync(address.Queue(Jobs));
            }
            catch (QueueException e) when (e.Error == QueueError.Unreachable && !_stops.IsCancellationRequested)
            {
                // A new cluster on a slow machine takes longer to load its coordinators.
            }
        }
    }

    private void Leave(IConsumer<string, byte[]> consumer)
    {
        if (!_isLost.IsCancellationRequested)
        {
            consumer.Close();
        }
    }

    private void Repeat(Action<TimeSpan> step)
    {
        while (!(_isLost.IsCancellationRequested && _stops.IsCancellationRequested))
        {
            try
            {
                step(Step);
                return;
            }
            catch (KafkaRetriableException)
            {
                // A coordinator is loading, or gone.
            }
        }
    }
}
