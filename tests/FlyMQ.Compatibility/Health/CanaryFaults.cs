using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Metrics;
using FlyMQ.Compatibility.Scenarios;

namespace FlyMQ.Compatibility.Health;

/// <summary>The canary of a real broker: in a fault that no other check sees, under load, and over restarts.</summary>
[Trait("long", "faults")]
public sealed class CanaryFaults
{
    private const string Gauge = "flymq_canary_seconds";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(40);
    private static readonly HealthAnswer Ok = new(200, "OK");

    [Fact]
    public async Task Produces_that_hang_while_every_other_check_is_well_make_the_broker_unready()
    {
        // The monitor would call the journal stuck after a minute.
        await using var broker = await StartAsync("FLYMQ_HEALTH_CANARY_TIMEOUT_MS=2000", "FLYMQ_HEALTH_STUCK_AFTER_MS=600000", "FLYMQ_HEALTH_SILENT_DISK_MS=600000");
        using var producer = await WordProducer.OpenAsync(broker);
        await producer.ProduceAsync(records: 3);
        await HealthAnswer.UntilOkAsync(broker, "/ready");
        Task<short> hanging;
        await using (await FailingCalls.HangingAsync(broker, Path.Combine(broker.DataFolder, "journal", "00000001.journal")))
        {
            hanging = producer.ProduceAsync();
            await HealthAnswer.UntilFailedAsync(broker, "/ready", "canary_failed");
            Assert.Equal(Ok, await HealthAnswer.OfAsync(broker, "/live"));
            var checks = (await HealthAnswer.UntilReasonAsync(broker, "canary", "canary_failed")).Json()["checks"]!.AsObject();
            Assert.Equal(["canary"], checks.Where(c => (string?)c.Value!["status"] == "unhealthy").Select(c => c.Key));
            var scrape = await Scrape.OfAsync(broker.MetricsPort);
            Assert.InRange(scrape[Gauge], 2, 600);
            Assert.Equal(1, scrape["flymq_health_problem", ("check", "canary"), ("reason", "canary_failed")]);
        }

        await hanging;
        await HealthAnswer.UntilOkAsync(broker, "/ready");
        await Until.TrueAsync("the gauge falls", async () => (await Scrape.OfAsync(broker.MetricsPort))[Gauge] < 2, Patience);
        await producer.VerifyAsync(broker);
    }

    [Fact]
    public async Task Producers_that_fill_the_tails_do_not_fail_the_canary()
    {
        await using var broker = await StartAsync("FLYMQ_STORAGE_TAIL_MEMORY_BYTES=8388608");
        await RoundsAsync(broker, 1);
        using var over = new CancellationTokenSource();
        var producers = await Task.WhenAll(Enumerable.Range(0, 32).Select(_ => WordProducer.OpenAsync(broker, valueBytes: 1_000_000)));
        List<Task> floods = [];
        try
        {
            await producers[0].UntilAsync(WordProducer.None);
            // The early pause may keep the tails from ever filling. A journal that stands still for a moment fills them on any machine.
            await using (await FailingCalls.HangingAsync(broker, Path.Combine(broker.DataFolder, "journal", "00000001.journal")))
            {
                floods.AddRange(producers.Select(producer => FloodAsync(producer, over.Token)));
                await Until.TrueAsync("producers wait", async () => (await Scrape.OfAsync(broker.MetricsPort))["flymq_storage_tail_memory_waits_total"] > 0, Patience);
            }

            await RoundsAsync(broker, 3, scrape => Assert.Equal(0, scrape["flymq_health_problem", ("check", "canary"), ("reason", "canary_failed")]));
        }
        finally
        {
            await over.CancelAsync();
            await Task.WhenAll(floods);
            Array.ForEach(producers, producer => producer.Dispose());
        }
    }

    [Fact]
    public async Task The_canary_counts_in_no_metric_of_clients_and_its_log_is_no_stray_after_a_restart()
    {
        await using var broker = await StartAsync();
        foreach (var end in (Func<Task>[])[broker.KillAsync, broker.StopAsync])
        {
            await RoundsAsync(broker, 2);
            await end();
            await broker.StartAgainAsync();
        }

        var connections = (await Scrape.OfAsync(broker.MetricsPort))["flymq_server_connections_total"];
        await RoundsAsync(broker, 3);
        var scrape = await Scrape.OfAsync(broker.MetricsPort);
        Assert.Equal(connections, scrape["flymq_server_connections_total"]);
        Assert.Equal(["ApiVersions"], scrape.Values("api"));
        Assert.Empty(scrape.Values("topic"));
        Assert.Equal((0, 0), (scrape["flymq_storage_stray_logs"], scrape["flymq_partitions_hosted"]));
        Assert.Equal(["@canary-0"], Directory.GetDirectories(Path.Combine(broker.DataFolder, "topics")).Select(Path.GetFileName));
        await HealthAnswer.UntilAsync(broker, "/health", a => a.Json()["checks"]!["canary"]!["latency_ms"] is not null);
    }

    [Fact]
    public async Task A_damaged_log_of_the_canary_is_replaced()
    {
        await using var broker = await StartAsync();
        await RoundsAsync(broker, 2);
        await broker.StopAsync();
        var folder = Path.Combine(broker.DataFolder, "topics", "@canary-0");
        var identity = await File.ReadAllTextAsync(Path.Combine(folder, "partition.metadata"), TestContext.Current.CancellationToken);
        await File.WriteAllBytesAsync(Directory.GetFiles(folder, "*.log").Single(), new byte[10], TestContext.Current.CancellationToken);

        await broker.StartAgainAsync();
        await HealthAnswer.UntilAsync(broker, "/health", a => a.Json()["checks"]! is var checks && checks["canary"]!["latency_ms"] is not null && (int)checks["logs"]!["fenced"]! == 0);
        Assert.NotEqual(identity, await File.ReadAllTextAsync(Path.Combine(folder, "partition.metadata"), TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task A_canary_that_is_turned_off_has_no_metric_and_no_log()
    {
        await using var broker = await StartAsync("FLYMQ_HEALTH_CANARY_ENABLED=false");
        await Until.TrueAsync("ten intervals are over", async () => (await Scrape.OfAsync(broker.MetricsPort))["flymq_server_uptime_seconds"] > broker.StartTime.TotalSeconds + 1, Patience);
        Assert.Empty((await Scrape.OfAsync(broker.MetricsPort)).Of(Gauge));
        Assert.Empty(Directory.GetDirectories(Path.Combine(broker.DataFolder, "topics")));
        await HealthAnswer.UntilOkAsync(broker, "/ready");
    }

    /// <summary>Returns when the gauge has fallen so many times. It falls only when a round ends.</summary>
    internal static async Task RoundsAsync(BrokerProcess broker, int count, Action<Scrape>? check = null)
    {
        var before = 0.0;
        await Until.TrueAsync(
            "the canary's rounds end",
            async () =>
            {
                var scrape = await Scrape.OfAsync(broker.MetricsPort);
                check?.Invoke(scrape);
                count -= scrape[Gauge] < before ? 1 : 0;
                before = scrape[Gauge];
                return count == 0;
            },
            2 * Patience);
    }

    private static async Task FloodAsync(WordProducer producer, CancellationToken until)
    {
        // At most 2 GB in all, however long the rounds take.
        for (var i = 0; i < 64 && !until.IsCancellationRequested; i++)
        {
            await producer.ProduceAsync();
        }
    }

    private static Task<BrokerProcess> StartAsync(params string[] variables)
    {
        SuiteEnvironment.OnlyFlyMQ();
        return BrokerProcess.StartAsync(new BrokerSettings { Wrapper = ["/usr/bin/env", "FLYMQ_HEALTH_CANARY_INTERVAL_MS=100", .. variables] });
    }
}
