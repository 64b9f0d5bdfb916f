using FlyMQ.Base.Jobs;
using FlyMQ.Broker.Metrics;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Observability.Otlp.Metrics;

/// <summary>
/// Sends what the metrics page shows to an OTLP endpoint, at every interval and once more at the end. Sums go since the start, so nothing is kept beyond
/// an export's own retries: what did not arrive is part of what comes next. Why it is not the SDK that does it: docs/decisions/0007.
/// </summary>
public sealed class OtlpMetrics : IAsyncDisposable
{
    /// <summary>How long the end of the process waits for the last export.</summary>
    private static readonly TimeSpan LastExportBound = TimeSpan.FromSeconds(2);

    private readonly OtlpMetricsOptions _options;
    private readonly IReadOnlyDictionary<string, string> _resource;
    private readonly MetricExportCounts _counts;
    private readonly TimeProvider _time;
    private readonly DateTimeOffset _startedAt;
    private readonly MetricExportEvents _events;
    private readonly OtlpSender _endpoint;
    private readonly Job _job;
    private Func<IMetricSink, CancellationToken, Task>? _walk;
    private readonly EndpointState _state;

    /// <param name="options">The endpoint and the interval.</param>
    /// <param name="resource">The attributes that name this broker.</param>
    /// <param name="counts">Counts accepted and refused metrics.</param>
    /// <param name="jobs">Its clock gives the interval and the values' moments; now is when the sums began.</param>
    /// <param name="loggers">For what there is to tell.</param>
    /// <exception cref="InvalidDataException">A file that the options name cannot be used.</exception>
    public OtlpMetrics(
        OtlpMetricsOptions options, IReadOnlyDictionary<string, string> resource, MetricExportCounts counts, JobBoard jobs, ILoggerFactory loggers)
    {
        _options = options;
        _resource = resource;
        _counts = counts;
        _job = jobs.New("export of metrics");
        _time = jobs.Time;
        _startedAt = _time.GetUtcNow();
        var logger = loggers.CreateLogger("FlyMQ.Metrics");
        _events = new MetricExportEvents(logger);
        _state = new EndpointState(
            reason => _events.Failing(options.Connection.Target, reason, options.IntervalMs), failed => _events.Working(options.Connection.Target, failed));
        _endpoint = new OtlpSender(options.Connection, OtlpSignal.Metrics, _time, logger);
    }

    /// <param name="walk">Shows every metric to a sink.</param>
    public void Start(Func<IMetricSink, CancellationToken, Task> walk)
    {
        _walk = walk;
        _events.Exporting(_options.Connection.Target, _options.Connection.ProtocolName, _options.IntervalMs);
        var limit = TimeSpan.FromMilliseconds(Math.Max(_options.IntervalMs, _options.Connection.TimeoutMs));
        _job.Repeat(TimeSpan.FromMilliseconds(_options.IntervalMs), stopping => ExportWithinAsync(limit, stopping));
    }

    public async ValueTask DisposeAsync()
    {
        await _job.DisposeAsync().ConfigureAwait(false);
        if (_walk is not null)
        {
            _endpoint.StopRetrying();
            using var bound = new CancellationTokenSource(LastExportBound, _time);
            await ExportAsync(bound.Token).ConfigureAwait(false);
            if (bound.IsCancellationRequested)
            {
                _events.EndedWithout(_options.Connection.Target, (long)LastExportBound.TotalMilliseconds);
            }
        }

        _endpoint.Dispose();
    }

    // A shard of groups that hangs would keep all that comes after it from being sent.
    private async Task ExportWithinAsync(TimeSpan limit, CancellationToken stopping)
    {
        using var late = new CancellationTokenSource(limit, _time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(late.Token, stopping);
        await ExportAsync(ending.Token).ConfigureAwait(false);
        if (late.IsCancellationRequested && !stopping.IsCancellationRequested)
        {
            Failed(_endpoint.Problem ?? $"they could not be read and sent within {limit.TotalMilliseconds} ms.");
        }
    }

    /// <summary>Never throws: metrics are not worth a broker.</summary>
    private async Task ExportAsync(CancellationToken cancellation)
    {
        var writer = new OtlpMetricsWriter(_resource, _startedAt, _time.GetUtcNow(), SendAsync);
        try
        {
            await _walk!(writer, cancellation).ConfigureAwait(false);
            await writer.EndAsync(cancellation).ConfigureAwait(false);
            _state.Took();
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            // Neither taken nor refused.
        }
        catch (OperationCanceledException)
        {
            Failed(_endpoint.Problem ?? "their reading was cancelled.");
        }
        catch (Exception e)
        {
            Failed($"they cannot be read: {e.Message}");
        }
    }

    private async Task<bool> SendAsync(ReadOnlyMemory<byte> request, CancellationToken cancellation)
    {
        var delivery = await _endpoint.SendAsync(request, cancellation).ConfigureAwait(false);
        _counts.Sent(delivery);
        return delivery.Problem is null;
    }

    private void Failed(string reason)
    {
        _counts.Fail();
        _state.Refused(reason);
    }
}
