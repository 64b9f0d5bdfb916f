using FlyMQ.Broker.Metrics;

namespace FlyMQ.Observability.Meters;

/// <summary>The names of a histogram's three instruments, which are those of its samples on the page.</summary>
internal static class InstrumentNames
{
    public static string Bucket(MetricFamily histogram) => $"{histogram.Name}_bucket";

    public static string Sum(MetricFamily histogram) => $"{histogram.Name}_sum";

    public static string Count(MetricFamily histogram) => $"{histogram.Name}_count";
}
