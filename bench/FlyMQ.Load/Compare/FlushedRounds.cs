using System.Diagnostics;

namespace FlyMQ.Load.Compare;

/// <summary>Measures writes without a broker, one round after the other.</summary>
internal static class FlushedRounds
{
    /// <param name="contestant">Tells how long to measure.</param>
    /// <param name="roundBytes">The bytes that a round writes.</param>
    /// <param name="write">Writes and flushes the round with this number.</param>
    public static Figures Measure(Contestant contestant, int roundBytes, Action<long> write)
    {
        WarmMemory.Prepare(contestant);
        using var disk = new DiskWatch(contestant.Work);
        var (began, latencies) = (Stopwatch.GetTimestamp(), new List<long>());
        while (Stopwatch.GetElapsedTime(began).TotalSeconds < contestant.Plan.Seconds)
        {
            contestant.Interrupted.ThrowIfCancellationRequested();
            var before = Stopwatch.GetTimestamp();
            write(latencies.Count);
            latencies.Add(Stopwatch.GetTimestamp() - before);
        }

        var result = new Result(latencies.Count, [.. latencies.Order()]);
        return new Figures
        {
            MegabytesPerSecond = result.Records * roundBytes / 1e6 / Stopwatch.GetElapsedTime(began).TotalSeconds,
            P50Ms = result.LatencyMs(0.5), P99Ms = result.LatencyMs(0.99), SlowestMs = result.LatencyMs(1), Disk = disk.End(),
        };
    }
}
