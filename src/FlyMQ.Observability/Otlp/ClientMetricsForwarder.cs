using System.Threading.Channels;
using FlyMQ.Base.Jobs;
using FlyMQ.Broker.ClientMetrics;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Observability.Otlp;

/// <summary>
/// Posts what clients push to an OTLP endpoint, one at a time, from a queue bounded in number and bytes. An endpoint that does not take them costs a
/// counter, and a line in the log when that begins and when it ends.
/// </summary>
public sealed class ClientMetricsForwarder : IClientMetricsForwarder, IAsyncDisposable
{
    /// <summary>A push a second from each of some hundred clients, while the endpoint takes a second.</summary>
    private const int MaxQueued = 256, MaxQueuedBytes = 16 << 20;

    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(1);

    private readonly OtlpSender _endpoint;
    private readonly EndpointState _state;
    private readonly Channel<ReadOnlyMemory<byte>> _queue = Channel.CreateBounded<ReadOnlyMemory<byte>>(new BoundedChannelOptions(MaxQueued) { SingleReader = true });
    private readonly Job _job;
    private long _queuedBytes;
    private long _forwarded;
    private long _droppedFull;
    private long _droppedFailed;
    private long _droppedRejected;
    private long _droppedTooLarge;

    /// <exception cref="InvalidDataException">A file that the connection names cannot be used.</exception>
    public ClientMetricsForwarder(OtlpConnection connection, JobBoard jobs, ILoggerFactory loggers)
    {
        var logger = loggers.CreateLogger("FlyMQ.ClientMetrics");
        var events = new ForwarderEvents(logger);
        _endpoint = new OtlpSender(connection, OtlpSignal.Metrics, jobs.Time, logger);
        _state = new EndpointState(reason => events.NotTaken(connection.Target, reason), _ => events.TakenAgain(connection.Target));
        _job = jobs.New("forwarding of clients' metrics");
        _job.Start(RunAsync);
    }

    public long Forwarded => Interlocked.Read(ref _forwarded);

    /// <summary>Not taken, for too many were waiting.</summary>
    public long DroppedFull => Interlocked.Read(ref _droppedFull);

    /// <summary>Not taken by the endpoint.</summary>
    public long DroppedFailed => Interlocked.Read(ref _droppedFailed);

    /// <summary>Taken by the endpoint without some of their points.</summary>
    public long DroppedRejected => Interlocked.Read(ref _droppedRejected);

    public long DroppedTooLarge => Interlocked.Read(ref _droppedTooLarge);

    public void Forward(ReadOnlyMemory<byte> metricsData)
    {
        if (Interlocked.Add(ref _queuedBytes, metricsData.Length) > MaxQueuedBytes || !_queue.Writer.TryWrite(metricsData))
        {
            Interlocked.Add(ref _queuedBytes, -metricsData.Length);
            Interlocked.Increment(ref _droppedFull);
        }
    }

    public void TooLarge() => Interlocked.Increment(ref _droppedTooLarge);

    /// <summary>Sends what is waiting, for a second at most.</summary>
    public async ValueTask DisposeAsync()
    {
        _queue.Writer.TryComplete();
        _endpoint.StopRetrying();
        await _job.EndedAsync().WaitAsync(StopLimit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _job.DisposeAsync().ConfigureAwait(false);
        _endpoint.Dispose();
    }

    private async Task RunAsync(CancellationToken stopping)
    {
        await foreach (var data in _queue.Reader.ReadAllAsync(stopping).ConfigureAwait(false))
        {
            Interlocked.Add(ref _queuedBytes, -data.Length);
            var rejected = await SendAsync(data).ConfigureAwait(false);
            Interlocked.Increment(ref rejected is null ? ref _droppedFailed : ref rejected > 0 ? ref _droppedRejected : ref _forwarded);
        }
    }

    /// <returns>The number of points that the endpoint has rejected; null if it has not taken the push.</returns>
    private async Task<long?> SendAsync(ReadOnlyMemory<byte> data)
    {
        try
        {
            var delivery = await _endpoint.SendAsync(data, _job.Stopping).ConfigureAwait(false);
            if (delivery.Problem is null)
            {
                _state.Took();
                return delivery.Rejected;
            }

            _state.Refused(delivery.Problem);
        }
        catch (OperationCanceledException) when (_job.Stopping.IsCancellationRequested)
        {
            // At the end what is left is given up, which says nothing of the endpoint.
        }
        catch (Exception error)
        {
            // Any exception costs this batch only; the next one is sent all the same.
            _state.Refused(error.Message);
        }

        return null;
    }
}
