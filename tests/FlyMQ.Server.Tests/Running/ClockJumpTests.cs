using FlyMQ.Base.Files;
using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Tests.Options;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Running;

public sealed class ClockJumpTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_broker_whose_clock_jumps_a_month_ahead_deletes_only_what_was_old_before()
    {
        var clock = new JumpingClock(TimeProvider.System);
        await using var broker = await StartAsync(clock);
        await using var client = await ConnectAsync(broker);
        await client.CreateAsync("young");
        await client.CreateAsync("old");
        await client.AppendAsync("young", Batches.Of("a"));

        clock.SetAhead(TimeSpan.FromDays(30));
        await client.AppendAsync("old", Batches.At(Batches.NowMs() - (long)TimeSpan.FromDays(8).TotalMilliseconds));
        await Until.TrueAsync(async () => (await client.ListOffsetAsync("old", -2)).Offset == 1, "retention");

        Assert.Equal(0, (await client.ListOffsetAsync("young", -2)).Offset);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task A_broker_that_starts_two_years_ahead_deletes_only_what_was_old_before(bool hasSavedItsTime)
    {
        var clock = new JumpingClock(TimeProvider.System);
        await using (var first = await StartAsync(clock))
        {
            await using (var producer = await ConnectAsync(first))
            {
                await producer.CreateAsync("young");
                await producer.CreateAsync("old");
                await producer.AppendAsync("young", Batches.Of("a"));
            }

            await first.StopAsync(TestContext.Current.CancellationToken);
        }

        File.Delete(Path.Combine(_folder.Path, hasSavedItsTime ? "none" : LastTimeFile.Name));
        clock.SetAhead(TimeSpan.FromDays(730));
        await using var broker = await StartAsync(clock);
        await using var client = await ConnectAsync(broker);
        await client.AppendAsync("old", Batches.At(Batches.NowMs() - (long)TimeSpan.FromDays(8).TotalMilliseconds));
        await Until.TrueAsync(async () => (await client.ListOffsetAsync("old", -2)).Offset == 1, "retention");

        Assert.Equal(0, (await client.ListOffsetAsync("young", -2)).Offset);
    }

    private static async Task<FlyMQ.TestKit.Wire.Client> ConnectAsync(IRunningBroker broker) =>
        await FlyMQ.TestKit.Wire.Client.ConnectAsync(
            new(System.Net.IPAddress.Loopback, broker.Listeners[0].Advertised.Port)
        );

    private Task<IRunningBroker> StartAsync(TimeProvider clock) =>
        BrokerHost.StartAsync(
            Loading.Accepted(
                null,
                [
                    ("data_dir", _folder.Path),
                    ("listeners", "clients=127.0.0.1:0"),
                    ("metadata.listen", "127.0.0.1:0"),
                    ("admin.listen", "127.0.0.1:0"),
                    ("observability.metrics.enabled", "false"),
                    ("storage.journal_file_bytes", $"{8 << 20}"),
                    ("storage.retention_check_interval_ms", "50"),
                ]
            ),
            NullLoggerFactory.Instance,
            new LogLevels(LogLevel.None),
            new BrokerWatch(TimeProvider.System),
            Assert.Fail,
            clock,
            OsFiles.Instance,
            CancellationToken.None
        );
}
