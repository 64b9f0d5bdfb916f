using System.Diagnostics;
using System.Text;
using FlyMQ.Load.Cluster;
using FlyMQ.Load.Compare;

namespace FlyMQ.Load.Mirror;

/// <summary>A source and a target, which share the machine's cores and its disk with the load. Each figure is a row.</summary>
internal sealed class MirrorCosts : IDisposable
{
    private const int AdminPortOffset = 4;

    private static readonly Settings Large = Cells.Sustained with { Partitions = 10 };

    private readonly string _password = Guid.NewGuid().ToString();
    private readonly BrokerProcess _source,
        _target;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly CancellationToken _interrupted;

    public MirrorCosts(string binary, string work, CancellationToken interrupted)
    {
        var (cores, kind) = ($"0-{Environment.ProcessorCount - 1}", KindOf(binary));
        _source = new BrokerProcess(kind with { Name = "source" }, cores, work, interrupted);
        _target = new BrokerProcess(kind with { Name = "target" }, cores, work, interrupted);
        _interrupted = interrupted;
        _http.BaseAddress = new Uri($"http://127.0.0.1:{_target.Port + AdminPortOffset}/api/v1/");
        _http.DefaultRequestHeaders.Authorization = new(
            "Basic",
            Convert.ToBase64String(Encoding.UTF8.GetBytes($"admin:{_password}"))
        );
    }

    public void Start()
    {
        _source.StartUntilReady(Large with { Topic = "ready" }, create: true);
        _target.StartUntilReady(Large with { Topic = "ready" }, create: true);
    }

    public void OfIdlePartitions(int partitions, double seconds)
    {
        var settings = On(_source, "idle") with
        {
            Partitions = partitions,
            PartitionsPerRequest = partitions,
            BatchRecords = 1,
        };
        new Topic(settings).Create();
        using (var connection = new Connection(_source.Bootstrap))
        {
            connection.Send(new ProduceFrame(settings).Bytes, 0);
            connection.Receive();
        }

        var before = IdleCpu(seconds);
        var copy = Mirror(settings);
        copy.AwaitRecords(partitions);
        var after = IdleCpu(seconds);
        Row(
            $"{partitions} idle partitions",
            $"{after.Target - before.Target:0.00} % of a core (the node has {after.Target:0.00} %), and {after.Source - before.Source:0.00} % at the source"
        );
        End(settings, copy);
    }

    /// <summary>From the time at which a record is due at its producer, until a consumer has it. So the lag is less.</summary>
    public void OfLag(double seconds)
    {
        var settings = On(_source, "direct") with
        {
            Partitions = 1,
            PartitionsPerRequest = 1,
            BatchRecords = 10,
            Seconds = seconds,
            WarmupSeconds = seconds / 10,
        };
        new Topic(settings).Create();
        Print("10 MB/s, from producer to consumer at the source", new FixedRate(settings).Run());
        new Topic(settings).Delete();

        settings = settings with { Topic = "lag", ConsumerBootstrap = _target.Bootstrap };
        new Topic(settings).Create();
        var copy = Mirror(settings);
        Print("the same through the mirror", new FixedRate(settings).Run());
        End(settings, copy);

        static void Print(string what, Result result) =>
            Row(what, $"p50 {result.LatencyMs(0.5):0.0} ms, p99 {result.LatencyMs(0.99):0.0} ms");
    }

    public void OfFirstCopy(int rounds, double seconds)
    {
        List<(double Local, double Copy)> rates = [];
        for (var round = 0; round < rounds; round++)
        {
            var local = On(_target, $"local-{round}") with { Seconds = seconds };
            new Topic(local).Create();
            Rest();
            var localRate = new Produce(local).Run().MegabytesPerSecond(local);
            new Topic(local).Delete();
            rates.Add((localRate, CopyRate(On(_source, $"copy-{round}") with { Seconds = seconds })));
            Console.Error.WriteLine($"round {round + 1}: producer {localRate:0} MB/s, copy {rates[^1].Copy:0} MB/s");
        }

        if (rates.OrderBy(rate => rate.Copy / rate.Local).ToList() is [var worst, ..] sorted)
        {
            var (median, best) = (sorted[sorted.Count / 2], sorted[^1]);
            Row(
                "the first copy",
                $"{median.Copy:0} MB/s, {median.Copy / median.Local:0.00} times a local producer ({worst.Copy / worst.Local:0.00} to {best.Copy / best.Local:0.00})"
            );
        }
    }

    public void Dispose()
    {
        _target.Dispose();
        _source.Dispose();
        _http.Dispose();
    }

    private double CopyRate(Settings settings)
    {
        new Topic(settings).Create();
        var produce = new Produce(settings);
        produce.Run();
        Rest();
        var clock = Stopwatch.StartNew();
        var copy = Mirror(settings);
        copy.AwaitRecords(produce.Acknowledged);
        var rate = produce.Acknowledged * settings.RecordBytes / 1e6 / clock.Elapsed.TotalSeconds;
        End(settings, copy);
        return rate;
    }

    /// <summary>Creates a mirror of one topic, with that topic's name.</summary>
    private Topic Mirror(Settings settings)
    {
        var body =
            $$"""{"name": "{{settings.Topic}}", "source": {"bootstrap": "{{_source.Bootstrap}}"}, "topics": "{{settings.Topic}}"}""";
        Send(HttpMethod.Post, "mirrors", body);
        var copy = new Topic(settings with { Bootstrap = _target.Bootstrap });
        using var connection = new Connection(_target.Bootstrap);
        while (copy.Records(connection) is null)
        {
            Sleep(0.005);
        }

        return copy;
    }

    private void End(Settings settings, Topic copy)
    {
        copy.Delete();
        Send(HttpMethod.Delete, $"mirrors/{settings.Topic}");
        new Topic(settings).Delete();
    }

    private void Send(HttpMethod method, string path, string? body = null)
    {
        using var request = new HttpRequestMessage(method, path);
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        using var response = _http.Send(request, _interrupted);
        if (!response.IsSuccessStatusCode)
        {
            throw new IOException($"{method} {path}: {new StreamReader(response.Content.ReadAsStream()).ReadToEnd()}");
        }
    }

    /// <returns>Per cent of one core.</returns>
    private (double Source, double Target) IdleCpu(double seconds)
    {
        Rest();
        var (source, target) = (CpuClock.SecondsOf(_source.ProcessId), CpuClock.SecondsOf(_target.ProcessId));
        Sleep(seconds);
        return (
            (CpuClock.SecondsOf(_source.ProcessId) - source) / seconds * 100,
            (CpuClock.SecondsOf(_target.ProcessId) - target) / seconds * 100
        );
    }

    private void Rest()
    {
        _source.AwaitIdle();
        _target.AwaitIdle();
        Process.Start("sync").WaitForExit();
    }

    private void Sleep(double seconds)
    {
        _interrupted.WaitHandle.WaitOne(TimeSpan.FromSeconds(seconds));
        _interrupted.ThrowIfCancellationRequested();
    }

    private BrokerKind KindOf(string binary)
    {
        var kind = BrokerKind.FlyMQ(
            "flymq",
            binary,
            "--schemas.listen",
            "127.0.0.1:0",
            "--security.admin_password",
            _password
        );
        return kind with
        {
            Command = (folder, port) =>
            {
                List<string> command = [.. kind.Command(folder, port)];
                command[command.IndexOf("--admin.listen") + 1] = $"127.0.0.1:{port + AdminPortOffset}";
                return command;
            },
        };
    }

    private static Settings On(BrokerProcess broker, string topic) =>
        Large with
        {
            Bootstrap = broker.Bootstrap,
            Topic = topic,
        };

    private static void Row(string what, string figure) => Console.WriteLine($"| {what} | {figure} |");
}
