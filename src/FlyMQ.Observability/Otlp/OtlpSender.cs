using System.IO.Compression;
using System.Net;
using System.Net.Http.Headers;
using FlyMQ.Base.Jobs;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Observability.Otlp;

/// <summary>
/// Sends the requests of one signal to an OTLP endpoint. It splits large ones, repeats them after transient errors
/// until the timeout, and pauses when the endpoint asks for it. Used by one export at a time, except <see cref="StopRetrying"/>.
/// </summary>
internal sealed class OtlpSender : IDisposable
{
    private static readonly Backoff Retries = new(FirstMs: 250, LongestMs: 5000);

    /// <summary>One wrong answer must not end the export for days.</summary>
    private static readonly TimeSpan LongestPause = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan BetweenWarnings = TimeSpan.FromMinutes(10);

    private readonly OtlpSignal _signal;
    private readonly TimeProvider _time;
    private readonly long _createdAt;
    private readonly EndpointEvents _events;
    private readonly EndpointClient _client;
    private readonly Uri _target;
    private readonly Uri _address;
    private readonly TimeSpan _timeout;
    private readonly bool _isGrpc;
    private readonly bool _isGzip;
    private readonly TaskCompletionSource _stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private TimeSpan _pausedUntil;
    private TimeSpan _nextWarning;

    /// <param name="proxy">Null for the proxy that the environment names.</param>
    /// <exception cref="InvalidDataException">A file that the connection names cannot be used.</exception>
    public OtlpSender(
        OtlpConnection connection,
        OtlpSignal signal,
        TimeProvider time,
        ILogger logger,
        IWebProxy? proxy = null
    )
    {
        (_signal, _time, _createdAt, _events) = (signal, time, time.GetTimestamp(), new EndpointEvents(logger));
        (_target, _timeout) = (connection.Target, TimeSpan.FromMilliseconds(connection.TimeoutMs));
        _isGrpc = connection.Protocol == OtlpProtocol.Grpc;
        _isGzip = connection.Compression == OtlpCompression.Gzip;
        _address = _isGrpc ? GrpcAddress(_target, signal) : _target;
        _client = new EndpointClient(
            new EndpointSettings(connection.KeyPrefix)
            {
                Authorities = connection.Certificate,
                ClientCertificate = connection.ClientCertificate,
                ClientKey = connection.ClientKey,
                Headers = connection.Headers,
                ConnectTimeout = _timeout,
                Proxy = proxy ?? HttpClient.DefaultProxy,
            },
            _events
        );
        WarnOfClearText(connection);
    }

    /// <summary>The reason why the last attempt has failed, in sentences; null if it has not.</summary>
    public string? Problem { get; private set; }

    private TimeSpan Now => _time.GetElapsedTime(_createdAt);

    /// <param name="request">An export request of the signal. <c>MetricsData</c> has the same bytes as that of metrics.</param>
    /// <exception cref="OperationCanceledException">The caller waits no longer.</exception>
    public async Task<OtlpDelivery> SendAsync(ReadOnlyMemory<byte> request, CancellationToken cancellation)
    {
        var (accepted, rejected) = (0L, 0L);
        foreach (var part in OtlpRequests.Split(request, _signal))
        {
            var answer = await DeliverAsync(_isGzip ? Zipped(part) : part, cancellation).ConfigureAwait(false);
            if (!answer.IsTaken)
            {
                return new OtlpDelivery(accepted, rejected, Problem);
            }

            var items = OtlpRequests.Count(part.Span, _signal);
            var lost = Math.Min(answer.Rejected, items);
            (accepted, rejected) = (accepted + items - lost, rejected + lost);
            if ((answer.Rejected > 0 || answer.Message is not null) && Now >= _nextWarning)
            {
                _nextWarning = Now + BetweenWarnings;
                _events.PartlyTaken(_target, answer.Rejected, _signal.Items, answer.Message ?? "nothing");
            }
        }

        return new OtlpDelivery(accepted, rejected, Problem: null);
    }

    /// <summary>The broker stops. From now on each request gets one more attempt, and does not wait for it.</summary>
    public void StopRetrying() => _stopping.TrySetResult();

    public void Dispose() => _client.Dispose();

    // Traces go below the endpoint's path, as with OpenTelemetry's SDK. Metrics ignore that path.
    private static Uri GrpcAddress(Uri target, OtlpSignal signal)
    {
        var path = signal == OtlpSignal.Traces ? target.AbsolutePath.TrimEnd('/') : "";
        return new Uri(
            target,
            path.EndsWith(signal.GrpcMethod, StringComparison.Ordinal) ? path : path + signal.GrpcMethod
        );
    }

    private static ReadOnlyMemory<byte> Zipped(ReadOnlyMemory<byte> bytes)
    {
        var zipped = new MemoryStream();
        using (var gzip = new GZipStream(zipped, CompressionLevel.Fastest, leaveOpen: true))
        {
            gzip.Write(bytes.Span);
        }

        return zipped.GetBuffer().AsMemory(0, (int)zipped.Length);
    }

    private void WarnOfClearText(OtlpConnection connection)
    {
        if (_target.Scheme == Uri.UriSchemeHttps)
        {
            return;
        }

        if (connection.WantsTls)
        {
            _events.ClearText(_target, "the settings for TLS have no effect", connection.KeyPrefix);
        }
        else if (connection.Headers.Count > 0 && !_target.IsLoopback)
        {
            _events.ClearText(_target, "its headers can be read on the way", connection.KeyPrefix);
        }
    }

    private async Task<OtlpAnswer> DeliverAsync(ReadOnlyMemory<byte> body, CancellationToken cancellation)
    {
        if (!await TryWaitAsync(_pausedUntil, cancellation).ConfigureAwait(false))
        {
            return default;
        }

        var deadline = Now + _timeout;
        var hasPaused = false;
        for (var failures = 0; ; failures++)
        {
            var isLast = _stopping.Task.IsCompleted;
            var answer = await AttemptAsync(body, Max(deadline - Now, Min(_timeout, Retries.Pause(0))), cancellation)
                .ConfigureAwait(false);
            // The jitter keeps many brokers from coming back together.
            var next = Now + (Retries.Pause(failures) * (0.8 + (0.4 * Random.Shared.NextDouble())));
            if (answer.RetryAfter is { } pause)
            {
                _pausedUntil = Now + Min(pause, LongestPause);
                next = Max(next, _pausedUntil);
                // The next request would have to wait as well, so the first pause costs this one none of its time.
                (deadline, hasPaused) = (hasPaused ? deadline : next + _timeout, true);
            }

            if (
                !answer.IsTransient
                || isLast
                || next >= deadline
                || !await TryWaitAsync(next, cancellation).ConfigureAwait(false)
            )
            {
                return answer;
            }
        }
    }

    /// <returns>False if the broker stops while the endpoint wants no requests.</returns>
    private async Task<bool> TryWaitAsync(TimeSpan until, CancellationToken cancellation)
    {
        if (until - Now is var left && left > TimeSpan.Zero)
        {
            await _stopping
                .Task.WaitAsync(left, _time, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }

        return !_stopping.Task.IsCompleted || Now >= _pausedUntil;
    }

    private async Task<OtlpAnswer> AttemptAsync(
        ReadOnlyMemory<byte> body,
        TimeSpan limit,
        CancellationToken cancellation
    )
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        ending.CancelAfter(limit);
        try
        {
            using var request = Request(body);
            using var response = await _client.SendAsync(request, ending.Token).ConfigureAwait(false);
            var bytes = await response.Content.ReadAsByteArrayAsync(cancellation).ConfigureAwait(false);
            var answer = OtlpAnswer.Of(response, bytes, _isGrpc, _time.GetUtcNow());
            Problem = answer.IsTaken ? null : _client.Describe(_address, answer.Message!);
            return answer;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            Problem = _client.Describe(_address, e);
            return new OtlpAnswer { IsTransient = OtlpAnswer.IsTransientError(e) };
        }
    }

    private HttpRequestMessage Request(ReadOnlyMemory<byte> body)
    {
        var request = new HttpRequestMessage(HttpMethod.Post, _address);
        if (_isGrpc)
        {
            // Without TLS nothing is negotiated: gRPC speaks HTTP/2 from the first byte.
            (request.Version, request.VersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);
            request.Headers.TE.Add(new TransferCodingWithQualityHeaderValue("trailers"));
            request.Content = new GrpcFrame(body, _isGzip);
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
            if (_isGzip)
            {
                request.Headers.Add("grpc-encoding", "gzip");
            }

            return request;
        }

        request.Content = new ReadOnlyMemoryContent(body);
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/x-protobuf");
        if (_isGzip)
        {
            request.Content.Headers.ContentEncoding.Add("gzip");
        }

        return request;
    }

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
