using FlyMQ.Observability.Otlp;
using FlyMQ.Observability.Otlp.Metrics;

namespace FlyMQ.Server.Tests.Exporters.Otlp;

/// <summary>Exports that fail. Tests with the real process cover those that succeed.</summary>
public sealed class OtlpMetricsTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    // A shard of groups that hangs has this effect.
    [Fact]
    public async Task Metrics_that_cannot_be_read_in_time_are_tried_again_and_logged_once()
    {
        var counts = new MetricExportCounts();
        var log = new LogLines();
        var options = new OtlpMetricsOptions { IntervalMs = 100 };
        options = options with { Connection = options.Connection with { TimeoutMs = 150 } };
        await using (var metrics = new OtlpMetrics(options, new Dictionary<string, string>(), counts, SoundJobs.On(TimeProvider.System), log))
        {
            metrics.Start((_, cancellation) => Task.Delay(Timeout.Infinite, cancellation));
            Assert.True(SpinWait.SpinUntil(() => counts.Failed >= 3, Patience));
        }

        Assert.Collection(
            log.All.Skip(1),
            line => Assert.Contains("within 150 ms", line, StringComparison.Ordinal),
            line => Assert.StartsWith("The last metrics were not read and sent", line, StringComparison.Ordinal));
    }
}
