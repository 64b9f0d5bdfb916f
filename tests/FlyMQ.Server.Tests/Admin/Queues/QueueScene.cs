using System.Text;
using Confluent.Kafka;
using FlyMQ.Admin.Contracts;
using FlyMQ.Queues;
using FlyMQ.Server.Tests.Admin.Routes;

namespace FlyMQ.Server.Tests.Admin.Queues;

/// <summary>A topic and a share group of one name, with one worker that answers only when the test does.</summary>
internal sealed class QueueScene(Api api, int port, string name) : IAsyncDisposable
{
    private readonly Kafka _kafka = new(port);
    private QueueConsumer? _worker;
    private IAsyncEnumerator<QueueJob>? _jobs;

    public Task<string> ConfigureAsync(params (string Key, string? Value)[] configs) =>
        api.ChangeAsync($"PATCH groups/{name}/configs", new ChangeConfigs(configs.ToDictionary()));

    /// <param name="jobs">Each is a key, and the seconds by which its record is delayed.</param>
    public async Task ProduceAsync(int partition, params IEnumerable<(string Key, int DelaySeconds)> jobs)
    {
        using var producer = _kafka.Producer(new() { EnableIdempotence = true });
        await Task.WhenAll(
            jobs.Select(job => producer.ProduceAsync(new TopicPartition(name, partition), MessageOf(job)))
        );
    }

    public async Task<QueueJob> TakeAsync()
    {
        _worker ??= await QueueConsumer.ConnectAsync(
            new()
            {
                BootstrapServers = $"127.0.0.1:{port}",
                Group = name,
                Topics = { name },
                ClientId = "anna",
            }
        );
        _jobs ??= _worker.ReadAllAsync().GetAsyncEnumerator();
        Assert.True(await _jobs.MoveNextAsync().AsTask().WaitAsync(Kafka.Patience));
        return _jobs.Current;
    }

    /// <summary>The worker gives its jobs back, and leaves the group.</summary>
    public async Task LeaveAsync()
    {
        await (_jobs?.DisposeAsync() ?? ValueTask.CompletedTask);
        await (_worker?.DisposeAsync() ?? ValueTask.CompletedTask);
        (_jobs, _worker) = (null, null);
    }

    /// <summary>Waits for a cause or a warning.</summary>
    public async Task<Finding> FindingAsync(string reason)
    {
        Finding? Of(GroupDiagnosis all) => all.Causes.Concat(all.Warnings).FirstOrDefault(f => f.Reason == reason);
        return Of(await api.UntilAsync<GroupDiagnosis>($"groups/{name}/why", all => Of(all) is not null, pauseMs: 20))!;
    }

    public async ValueTask DisposeAsync()
    {
        await LeaveAsync();
        _kafka.Dispose();
    }

    /// <summary>Writes <c>0@2 in_flight#1 anna</c>.</summary>
    public static string TextOf(QueueRecord record) =>
        $"{record.Partition}@{record.Offset} {record.State}#{record.Deliveries} {record.Holder?.ClientId}".TrimEnd();

    private static Message<byte[]?, byte[]?> MessageOf((string Key, int DelaySeconds) job)
    {
        var due = DateTimeOffset.UtcNow.AddSeconds(job.DelaySeconds).ToUnixTimeMilliseconds();
        return new()
        {
            Key = Encoding.UTF8.GetBytes(job.Key),
            Value = [],
            Headers = job.DelaySeconds == 0 ? [] : new() { { "flymq-deliver-at", Encoding.UTF8.GetBytes($"{due}") } },
        };
    }
}
