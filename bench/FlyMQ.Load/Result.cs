using System.Diagnostics;
using System.Globalization;

namespace FlyMQ.Load;

/// <summary>Records of the measured time, and the latency of each request in ticks of <see cref="Stopwatch"/>.</summary>
internal sealed record Result(long Records, List<long> Latencies)
{
    /// <summary>The measured time of a load that ends with its records. Null if it ran for the time that its settings say.</summary>
    public double? Seconds { get; init; }

    /// <summary>Runs each connection on a thread of its own. The first one that fails fails all.</summary>
    public static Result Of(int connections, Func<int, Result> run)
    {
        var running = Enumerable.Range(0, connections)
            .Select(i => Task.Factory.StartNew(() => run(i), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default)).ToList();
        var results = Task.WhenAll(running).GetAwaiter().GetResult();
        List<long> latencies = [.. results.SelectMany(r => r.Latencies)];
        latencies.Sort();
        return new Result(results.Sum(r => r.Records), latencies);
    }

    public double MegabytesPerSecond(Settings settings) => Records / (Seconds ?? settings.Seconds) * settings.RecordBytes / 1e6;

    /// <summary>The latency in ms that this share of the requests does not exceed. 1 is the slowest.</summary>
    public double LatencyMs(double quantile) => Latencies.Count == 0 ? 0 : Latencies[(int)((Latencies.Count - 1) * quantile)] * 1000.0 / Stopwatch.Frequency;

    /// <summary>Records a second, MB a second, latency of a request in ms at p50 and p99: separated by blanks, for scripts.</summary>
    public void Print(Settings settings) => Console.WriteLine(string.Create(
        CultureInfo.InvariantCulture,
        $"{Records / settings.Seconds:F0} records/s {MegabytesPerSecond(settings):F1} MB/s p50 {LatencyMs(0.5):F2} ms p99 {LatencyMs(0.99):F2} ms total {Records}"));
}
