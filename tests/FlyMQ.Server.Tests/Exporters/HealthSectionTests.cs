using System.IO.Pipelines;
using System.Text;
using FlyMQ.Broker.Metrics;
using FlyMQ.Metadata;
using FlyMQ.Observability.Health;
using FlyMQ.Observability.Metrics.Sections;
using FlyMQ.Observability.Prometheus;
using FlyMQ.Partitions;
using static FlyMQ.Server.Tests.Health.Facts;

namespace FlyMQ.Server.Tests.Exporters;

public sealed class HealthSectionTests
{
    [Fact]
    public async Task Page_tells_the_answers_of_the_endpoint_and_the_reasons()
    {
        var well = await PageAsync(() => Verdict(Well));
        Assert.Equal(["""flymq_health_ok{endpoint="live"} 1""", """flymq_health_ok{endpoint="ready"} 1""", """flymq_health_ok{endpoint="health"} 1"""], well[..3]);
        Assert.All(well[3..], line => Assert.Matches("^flymq_health_problem{check=\"[a-z]+\",reason=\"[a-z_]+\"} 0$", line));

        var full = await PageAsync(() => Verdict(Well with { Serving = Serving with { StorageFull = true, FencedLogs = 1 } }));
        Assert.Equal(
            [
                """flymq_health_ok{endpoint="live"} 1""", """flymq_health_ok{endpoint="ready"} 1""",
                """flymq_health_problem{check="storage",reason="storage_full"} 1""", """flymq_health_problem{check="logs",reason="logs_fenced"} 1""",
            ],
            full.Where(line => line.EndsWith('1')));
        Assert.Equal(well.Count, full.Count);
    }

    [Fact]
    public async Task Without_health_checks_there_is_nothing_to_tell() => Assert.Empty(await PageAsync(null));

    private static async Task<List<string>> PageAsync(Func<HealthVerdict>? judge)
    {
        var pipe = new Pipe(new PipeOptions(pauseWriterThreshold: 0));
        var page = new ExpositionWriter(pipe.Writer, ExpositionFormat.Text);
        var section = new HealthSection(new BrokerWatch(TimeProvider.System) { Judge = judge });
        await section.WriteAsync(new ScrapeView(TopicSnapshot.Take(ClusterImage.Empty, new PartitionSet()), []), page, TestContext.Current.CancellationToken);
        await page.EndAsync(TestContext.Current.CancellationToken);
        await pipe.Writer.CompleteAsync();
        var text = Encoding.UTF8.GetString((await pipe.Reader.ReadAsync(TestContext.Current.CancellationToken)).Buffer);
        return [.. text.Split('\n').Where(line => line.Length > 0 && !line.StartsWith('#'))];
    }
}
