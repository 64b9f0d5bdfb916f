using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using FlyMQ.Queues;
using FlyMQ.Verification.Model;

namespace FlyMQ.Verification.Features;

/// <summary>Two workers of a share group get each job, and accept none twice. Those that they reject become dead letters.</summary>
internal sealed class QueueCheck(FeatureScene scene) : IFeatureCheck
{
    private const string Group = "workers";
    private const string DeadLetters = "dlq.jobs";

    private readonly NumberedTopic _topic = new(scene.Load, "jobs", NumberedTopic.Padded);
    private readonly SeenNumbers _got = new();
    private readonly SeenNumbers _accepted = new();
    private readonly SeenNumbers _dead = new();
    private readonly List<(QueueConsumer Consumer, Task Work)> _workers = [];

    public string Summary => $"{_got.Count} jobs, {_accepted.Count} answered as accepted, {_dead.Count} dead letters";

    public async Task StartAsync()
    {
        await NumberedTopic.CreateAsync(
            scene.Bootstrap,
            DeadLetters,
            new() { ["errors.deadletterqueue.group.enable"] = "true", ["retention.ms"] = "-1" }
        );
        await ConfigureAsync(
            ("share.auto.offset.reset", "earliest"),
            ("errors.deadletterqueue.topic.name", DeadLetters),
            ("errors.deadletterqueue.copy.record.enable", "true")
        );
        await _topic.StartAsync(scene.Bootstrap, NumberedTopic.Tiered);
        QueueOptions options = new()
        {
            BootstrapServers = scene.Bootstrap,
            Group = Group,
            Topics = { _topic.Name },
            Prefetch = 50,
        };
        while (_workers.Count < 2)
        {
            var consumer = await QueueConsumer.ConnectAsync(options);
            _workers.Add((consumer, Task.WhenAll(Enumerable.Range(0, 16).Select(_ => WorkAsync(consumer)))));
        }
    }

    public async Task VerifyAsync()
    {
        await _topic.FinishAsync();
        await scene.Chaos.UntilAsync("the workers to get all jobs", () => _got.FirstMissing(_topic.Sent));
        await using var letters = new GroupReader(
            scene.Bootstrap,
            "undertaker",
            DeadLetters,
            letter => _dead.Add(long.Parse(letter.Message.Key!, CultureInfo.InvariantCulture)),
            _topic.Report
        );
        await scene.Chaos.UntilAsync("all dead letters", () => _dead.FirstMissing(_topic.Sent, IsPoison));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var (consumer, work) in _workers)
        {
            await consumer.DisposeAsync();
            await work;
        }

        await _topic.DisposeAsync();
    }

    private static bool IsPoison(long number) => number % 97 == 0;

    private async Task WorkAsync(QueueConsumer consumer)
    {
        try
        {
            await foreach (var job in consumer.ReadAllAsync())
            {
                var number = _topic.Check(job.Partition, job.Offset, job.KeyText, job.ValueText);
                _got.Add(number);
                if (IsPoison(number))
                {
                    await job.RejectAsync();
                }
                else if (await job.AcceptAsync() && !_accepted.Add(number))
                {
                    _topic.Report(Wrong.Twice, $"{job} to be accepted once", "a second time");
                }
            }
        }
        catch (QueueException error)
        {
            _topic.Report(Wrong.Refused, "the worker to go on", error.Message);
        }
    }

    private async Task ConfigureAsync(params (string Name, string Value)[] settings)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = scene.Bootstrap }).Build();
        var entries = settings.Select(setting => new ConfigEntry
        {
            Name = setting.Name,
            Value = setting.Value,
            IncrementalOperation = AlterConfigOpType.Set,
        });
        await admin.IncrementalAlterConfigsAsync(
            new() { [new ConfigResource { Type = ResourceType.Group, Name = Group }] = [.. entries] }
        );
    }
}
