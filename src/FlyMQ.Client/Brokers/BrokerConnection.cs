using System.Net;
using System.Net.Sockets;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Cluster;
using FlyMQ.Protocol.Wire;

namespace FlyMQ.Client.Brokers;

/// <summary>
/// A connection to a broker of FlyMQ or of Apache Kafka, with TLS, a login, and versions that both sides
/// know. It has one owner, who sends one request at a time, and disposes it after any exception.
/// </summary>
public sealed class BrokerConnection : IDisposable
{
    /// <summary>The first version that names the client's software (KIP-511).</summary>
    private const short GreetingVersion = 3;

    private readonly Stream _stream;
    private readonly KafkaConnection _kafka;
    private readonly ConnectionSettings _settings;
    private readonly Dictionary<ApiKey, VersionRange> _versions = new()
    {
        [ApiKey.ApiVersions] = new(GreetingVersion, GreetingVersion),
    };
    private long _nextLoginMs = long.MaxValue;
    private int _answers;

    private BrokerConnection(Stream stream, BrokerAddress address, ConnectionSettings settings)
    {
        (_stream, Address, _settings) = (stream, address, settings);
        _kafka = new KafkaConnection(stream, settings.ClientId, settings.MaxAnswerBytes);
    }

    public BrokerAddress Address { get; }

    // A listener that expects something else only closes the connection, so the moment is the only evidence.
    private string Hint =>
        (_answers, _settings.Tls, _settings.Login) switch
        {
            (0, null, _) => " Does this listener require TLS?",
            (0, _, _) => " Does this listener require a client certificate, or another one?",
            (1, _, null) => " Does this listener require a login?",
            _ => "",
        };

    /// <exception cref="IOException">The broker cannot be reached now.</exception>
    /// <exception cref="RefusedException">The login or the broker's certificate is refused.</exception>
    public static async Task<BrokerConnection> OpenAsync(
        BrokerAddress address,
        ConnectionSettings settings,
        CancellationToken cancellation
    )
    {
        var stream = await ConnectAsync(address, settings, cancellation).ConfigureAwait(false);
        var connection = new BrokerConnection(stream, address, settings);
        try
        {
            await connection.GreetAsync(cancellation).ConfigureAwait(false);
            await connection.LogInAsync(cancellation).ConfigureAwait(false);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>The newest version of an API that both sides know.</summary>
    /// <exception cref="RefusedException">There is none.</exception>
    public short VersionOf(ApiDescription api)
    {
        var ours = api.StableVersions;
        var isOffered = _versions.TryGetValue(api.Key, out var theirs);
        if (isOffered && _settings.OldestVersions?.GetValueOrDefault(api.Key) is { } oldest && theirs.Max < oldest)
        {
            throw new RefusedException(
                Refusal.Unsupported,
                $"{Address} offers {api.Name} up to version {theirs.Max}, and version {oldest} is needed."
            );
        }

        return isOffered && theirs.Min <= ours.Max && ours.Min <= theirs.Max
            ? Math.Min(ours.Max, theirs.Max)
            : throw new RefusedException(
                Refusal.Unsupported,
                $"{Address} does not offer {api.Name} in version {ours}."
                    + (api.Key == ApiKey.Metadata ? " Is this a controller's listener?" : "")
            );
    }

    /// <summary>Sends a request. Before that it logs in again, if the login is about to expire.</summary>
    /// <param name="waitMs">How long the request asks the broker to wait.</param>
    /// <exception cref="IOException">No answer came in time, or a malformed one.</exception>
    /// <exception cref="RefusedException">The broker lacks the API, or refuses the new login.</exception>
    public async Task<TResponse> AskAsync<TRequest, TResponse>(
        IRequestMessage<TRequest, TResponse> request,
        CancellationToken cancellation,
        int waitMs = 0
    )
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        if (Environment.TickCount64 >= _nextLoginMs)
        {
            await LogInAsync(cancellation).ConfigureAwait(false);
        }

        return await ExchangeAsync(request, cancellation, waitMs).ConfigureAwait(false);
    }

    /// <summary>Like <see cref="AskAsync"/>, for the requests of a login itself.</summary>
    public Task<TResponse> ExchangeAsync<TRequest, TResponse>(
        IRequestMessage<TRequest, TResponse> request,
        CancellationToken cancellation,
        int waitMs = 0
    )
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse> =>
        InTimeAsync(
            TRequest.Api,
            limit => _kafka.AskAsync(request, VersionOf(TRequest.Api), limit),
            waitMs,
            cancellation
        );

    /// <summary>Like <see cref="AskAsync"/> in a chosen version, but returns the answer's frame without its size.</summary>
    /// <param name="memoryFor">Gives the memory for a frame of a size, or refuses it with an <see cref="IOException"/>.</param>
    public async Task<Memory<byte>> ReceiveAsync<TRequest, TResponse>(
        IRequestMessage<TRequest, TResponse> request,
        short version,
        Func<int, CancellationToken, ValueTask<Memory<byte>>> memoryFor,
        int waitMs,
        CancellationToken cancellation
    )
        where TRequest : class, IRequestMessage<TRequest, TResponse>
        where TResponse : class, IResponseMessage<TResponse>
    {
        if (Environment.TickCount64 >= _nextLoginMs)
        {
            await LogInAsync(cancellation).ConfigureAwait(false);
        }

        return await InTimeAsync(
                TRequest.Api,
                limit => _kafka.ReceiveAsync(request, version, memoryFor, limit),
                waitMs,
                cancellation
            )
            .ConfigureAwait(false);
    }

    public void Dispose() => _stream.Dispose();

    private async Task<T> InTimeAsync<T>(
        ApiDescription api,
        Func<CancellationToken, Task<T>> exchange,
        int waitMs,
        CancellationToken cancellation
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(_settings.Timeout + TimeSpan.FromMilliseconds(waitMs));
        try
        {
            var answer = await exchange(limit.Token).ConfigureAwait(false);
            _answers += _answers < int.MaxValue ? 1 : 0;
            return answer;
        }
        catch (Exception e) when (e is IOException or MalformedMessageException)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new IOException(
                limit.IsCancellationRequested ? $"{Address} has not answered {api.Name} in time."
                    : e.InnerException is ProtocolViolationException foreign ? $"{Address} {foreign.Message}"
                    : $"The connection to {Address} has failed. {e.Message}{Hint}",
                e
            );
        }
    }

    private static async Task<Stream> ConnectAsync(
        BrokerAddress address,
        ConnectionSettings settings,
        CancellationToken cancellation
    )
    {
        // A host that is down may be silent. Its client needs time left for the others.
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(settings.Timeout / 3);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(address.Host, address.Port, limit.Token).ConfigureAwait(false);
            var stream = new NetworkStream(socket, ownsSocket: true);
            return settings.Tls is { } tls
                ? await tls.HandshakeAsync(stream, address, limit.Token).ConfigureAwait(false)
                : stream;
        }
        catch (Exception e)
        {
            socket.Dispose();
            cancellation.ThrowIfCancellationRequested();
            if (e is SocketException or IOException or OperationCanceledException)
            {
                var reason = limit.IsCancellationRequested ? "It has not answered in time." : e.Message;
                throw new IOException($"Cannot connect to {address}. {reason}", e);
            }

            throw;
        }
    }

    private async Task GreetAsync(CancellationToken cancellation)
    {
        var request = new ApiVersionsRequest
        {
            ClientSoftwareName = "flymq-dotnet",
            ClientSoftwareVersion = typeof(BrokerConnection).Assembly.GetName().Version!.ToString(3),
        };
        var answer = await ExchangeAsync(request, cancellation).ConfigureAwait(false);
        if (answer.ErrorCode == ErrorCode.UnsupportedVersion)
        {
            (_versions[ApiKey.ApiVersions], _answers) = (new(0, 0), 0);
            answer = await ExchangeAsync(new ApiVersionsRequest(), cancellation).ConfigureAwait(false);
        }

        RefusedException.ThrowIfError(answer.ErrorCode, $"agree on versions with {Address}");
        foreach (var api in answer.ApiKeys)
        {
            _versions[api.ApiKey] = new VersionRange(api.MinVersion, api.MaxVersion);
        }
    }

    private async Task LogInAsync(CancellationToken cancellation)
    {
        if (_settings.Login is { } login)
        {
            var beganMs = Environment.TickCount64;
            var lifetimeMs = await login.RunAsync(this, cancellation).ConfigureAwait(false);
            _nextLoginMs = lifetimeMs > 0 ? beganMs + (lifetimeMs / 2) : long.MaxValue;
        }
    }
}
