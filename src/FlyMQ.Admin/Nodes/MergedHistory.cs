using FlyMQ.Admin.Contracts;

namespace FlyMQ.Admin.Nodes;

/// <summary>Adds up the histories of the nodes.</summary>
public static class MergedHistory
{
    /// <summary>True if the samples of these nodes are all parts of the sum at that time.</summary>
    public delegate bool IsWhole(DateTimeOffset time, IEnumerable<int> nodes);

    public static List<TrafficPoint> Traffic(IEnumerable<NodeReport> reports, IsWhole isWhole) =>
        [
            .. Align(reports, r => r.Traffic!, s => s.Time)
                .Select(step => new TrafficPoint(
                    step.Time,
                    Math.Round(step.Samples.Sum(s => s.RecordsIn), 1),
                    Math.Round(step.Samples.Sum(s => s.RecordsOut), 1),
                    Math.Round(step.Samples.Sum(s => s.BytesIn)),
                    Math.Round(step.Samples.Sum(s => s.BytesOut)),
                    PercentilesOf(step.Samples.SelectMany(s => s.Produce)),
                    PercentilesOf(step.Samples.SelectMany(s => s.Fetch))
                )
                {
                    Incomplete = !isWhole(step.Time, step.Nodes),
                }),
        ];

    public static List<LagPoint> Lag(IEnumerable<NodeReport> reports, IsWhole isWhole) =>
        [
            .. Align(reports, r => r.LagHistory!, s => s.Time)
                .Select(step => new LagPoint(
                    step.Time,
                    step.Samples.Sum(s => s.Records),
                    step.Samples.Max(s => s.Seconds)
                )
                {
                    Incomplete = !isWhole(step.Time, step.Nodes),
                }),
        ];

    /// <summary>A node that has skipped a step, or has not got to it yet, counts with its sample before.</summary>
    private static IEnumerable<(DateTimeOffset Time, List<T> Samples, List<int> Nodes)> Align<T>(
        IEnumerable<NodeReport> reports,
        Func<NodeReport, IReadOnlyList<T>> samplesOf,
        Func<T, DateTimeOffset> timeOf
    )
    {
        Dictionary<int, T> latest = [];
        var all = reports.SelectMany(report => samplesOf(report).Select(sample => (report.Node, sample)));
        foreach (var step in all.GroupBy(s => timeOf(s.sample)).OrderBy(s => s.Key))
        {
            foreach (var (node, sample) in step)
            {
                latest[node] = sample;
            }

            yield return (step.Key, [.. latest.Values], [.. latest.Keys]);
        }
    }

    /// <summary>Interpolates within a bucket, as Prometheus does.</summary>
    private static Percentiles? PercentilesOf(IEnumerable<LatencyBucket> all)
    {
        var buckets = all.GroupBy(b => (b.ToMs, b.FromMs), b => (long)b.Count)
            .OrderBy(b => b.Key)
            .Select(b => (b.Key.FromMs, b.Key.ToMs, Count: b.Sum()))
            .ToList();
        return buckets.Count == 0 ? null : new Percentiles(At(0.5), At(0.99), At(0.999));

        double At(double share)
        {
            var rank = share * buckets.Sum(b => b.Count);
            var i = 0;
            for (; i < buckets.Count - 1 && rank > buckets[i].Count; i++)
            {
                rank -= buckets[i].Count;
            }

            var (low, high, count) = buckets[i];
            return Math.Round(low + ((high - low) * rank / count), 3);
        }
    }
}
