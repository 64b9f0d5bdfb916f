using FlyMQ.Broker.Logging;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Tests.Options;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Running;

public sealed class BrokerHostTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task A_broker_that_is_stopped_while_it_recovers_does_not_wait_for_the_end_of_that()
    {
        using var stop = new CancellationTokenSource();
        // The clock is read for each report.
        var watch = new BrokerWatch(new WatchedTime(stop.Cancel));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => StartAsync(watch, stop.Token));
        Assert.True(watch.Recovery.HasBegun);
        Assert.Null(watch.Recovery.Took);

        watch = new BrokerWatch(TimeProvider.System);
        await using var broker = await StartAsync(watch, CancellationToken.None);
        Assert.NotNull(watch.Recovery.Took);
    }

    private Task<IRunningBroker> StartAsync(BrokerWatch watch, CancellationToken cancellation) => BrokerHost.StartAsync(
        Loading.Accepted(null, ("data_dir", _folder.Path), ("listeners", "clients=localhost:0"), ("metadata.listen", "127.0.0.1:0"), ("observability.metrics.enabled", "false"), ("admin.enabled", "false")),
        NullLoggerFactory.Instance, new LogLevels(LogLevel.None), watch, Assert.Fail, cancellation);

    private sealed class WatchedTime(Action read) : TimeProvider
    {
        public override long GetTimestamp()
        {
            read();
            return base.GetTimestamp();
        }
    }
}
