// Measures FlyMQ.Testing with the runtime's default settings: dotnet run -c Release --project bench/FlyMQ.Embedded
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Client;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Testing;

const string Topic = "orders";
const int Starts = 30,
    Together = 20,
    Records = 1000,
    RecordBytes = 1000;

var options = new FlyMQOptions { Topics = { new(Topic) } };
await MeasureAsync("The first broker", 1, async () => await FlyMQBroker.StartAsync(options));
await MeasureAsync("Later brokers", Starts, async () => await FlyMQBroker.StartAsync(options));

var brokers = await Task.WhenAll(Enumerable.Range(0, Together).Select(_ => FlyMQBroker.StartAsync(options)));
foreach (var broker in brokers)
{
    await ProduceAsync(broker);
    if ((await broker.ReadToEndAsync(Topic)).Count(record => record.Value?.Length == RecordBytes) != Records)
    {
        throw new InvalidOperationException("The broker has not given its records back.");
    }
}

var idleSince = Environment.CpuUsage.TotalTime;
await Task.Delay(TimeSpan.FromSeconds(5));
var idle = (Environment.CpuUsage.TotalTime - idleSince) / TimeSpan.FromSeconds(5);
using var self = Process.GetCurrentProcess();
Console.WriteLine(
    $"{Together} brokers with {Records} records of {RecordBytes} bytes each: the process has {self.WorkingSet64 >> 20} MiB "
        + $"(at most {self.PeakWorkingSet64 >> 20}) and {self.Threads.Count} threads, and idles at {idle:P0} of a core"
);
await Task.WhenAll(brokers.Select(broker => broker.DisposeAsync().AsTask()));
await MeasureAsync("Clusters of three", 5, async () => await FlyMQCluster.StartAsync(3, options));

static async Task MeasureAsync(string title, int count, Func<Task<FlyMQInstance>> start)
{
    List<double> starts = [],
        cpus = [],
        ends = [];
    var allocated = GC.GetTotalAllocatedBytes();
    for (var i = 0; i < count; i++)
    {
        var (began, cpu) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
        var started = await start();
        starts.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
        cpus.Add((Environment.CpuUsage.TotalTime - cpu).TotalMilliseconds);
        began = Stopwatch.GetTimestamp();
        await started.DisposeAsync();
        ends.Add(Stopwatch.GetElapsedTime(began).TotalMilliseconds);
    }

    Console.WriteLine(
        $"{title} (median of {count}): start {Median(starts):F0} ms (slowest {starts.Max():F0}), "
            + $"CPU {Median(cpus):F0} ms, end {Median(ends):F0} ms, "
            + $"{(GC.GetTotalAllocatedBytes() - allocated) / count >> 10} KiB allocated"
    );
}

static double Median(List<double> values) => values.Order().ElementAt(values.Count / 2);

static async Task ProduceAsync(FlyMQBroker broker)
{
    using var client = new TcpClient();
    await client.ConnectAsync(IPEndPoint.Parse(broker.BootstrapServers));
    var connection = new KafkaConnection(client.GetStream(), "bench", maxAnswerBytes: 1 << 20);
    var metadata = await connection.AskAsync(new MetadataRequest { Topics = [new() { Name = Topic }] }, default);
    using var builder = new RecordBatchBuilder();
    var batch = builder
        .Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), key: null, new byte[RecordBytes])
        .Build();
    for (var i = 0; i < Records; i++)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 30_000,
            TopicData =
            [
                new() { TopicId = metadata.Topics[0].TopicId, PartitionData = [new() { Records = new(batch) }] },
            ],
        };
        var error = (await connection.AskAsync(request, default)).Responses[0].PartitionResponses[0].ErrorCode;
        if (error != ErrorCode.None)
        {
            throw new InvalidOperationException($"A produce has failed with {error}.");
        }
    }
}
