using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Broker.Requests;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Wire;
using FlyMQ.Security;
using FlyMQ.Security.Certificates;
using FlyMQ.Security.Sasl;
using FlyMQ.Security.Users;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Serves a client until it has authenticated: ApiVersions and SASL, one small request after the other, for a limited time. Anything else ends the connection. <see cref="ClientConnection"/>
/// takes over afterwards, so authentication costs later requests nothing.
/// </summary>
/// <param name="dispatcher">Knows the requests that a client may send without having authenticated.</param>
public sealed class AuthenticationGate(Authenticator authenticator, RequestDispatcher dispatcher)
{
    /// <summary>Tokens are smaller than this. Larger requests are allowed as in Kafka, a few at a time, so that strangers do not fill the memory. While it is short, a small block has to do.</summary>
    private const int SmallRequestBytes = BlockPool.BlockBytes;

    internal const int LargePlaces = 16;

    /// <summary>A client may keep a place for so long while its request arrives, and again while it reads the answer. After that it is disconnected if others wait.</summary>
    internal static readonly TimeSpan ArrivalTime = TimeSpan.FromSeconds(2);

    private readonly FairPlaces _largeRequests = new(LargePlaces);

    /// <summary>The requests that a client may send without having authenticated.</summary>
    public RequestDispatcher Dispatcher => dispatcher;

    public SaslSession NewSession(long connectionId, string listener, System.Net.IPEndPoint remote) => new(authenticator, connectionId, listener, remote);

    /// <summary>Returns whether the client has authenticated. If it has not, its connection is to be closed. Never throws.</summary>
    /// <param name="stopping">Cancelled when the broker stops.</param>
    public async Task<bool> LetInAsync(ConnectionContext connection, ClientInfo client, ConnectionServices services, CancellationToken stopping)
    {
        var sasl = client.Sasl!;
        var timeoutMs = authenticator.Options.TimeoutMs;
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(timeoutMs), services.Time);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, connection.ConnectionClosed, stopping);
        // Also ends a write to a client that does not read.
        using var abort = ending.Token.UnsafeRegister(static state => ((ConnectionContext)state!).Abort(), connection);
        using var watch = new DepartureWatch(connection);
        try
        {
            var pipe = SocketWriter.OutputOf(connection, services.Blocks);
            var output = new ResponseWriter(pipe, client, services, TimeSpan.FromMilliseconds(timeoutMs), ending.Token);
            try
            {
                var turnBegan = services.Time.GetTimestamp();
                while (sasl.Principal is null && sasl.Failure is null)
                {
                    if (!await ServeNextAsync(connection, pipe, client, output, services, ending.Token).ConfigureAwait(false))
                    {
                        return false;
                    }

                    if (services.Time.GetElapsedTime(turnBegan) > ClientConnection.Turn)
                    {
                        await Task.Yield();
                        turnBegan = services.Time.GetTimestamp();
                    }
                }
            }
            finally
            {
                output.End();
            }

            if (sasl.Failure is { } failure)
            {
                throw new CloseConnectionException(failure);
            }

            client.Principal = sasl.Principal!;
            return true;
        }
        catch (Exception e) when (limit.IsCancellationRequested)
        {
            services.Events.NotAuthenticated(client.ConnectionId, client.Remote, client.Listener, client.ClientId, $"no authentication within {timeoutMs} ms. {e.Message}");
        }
        catch (Exception e) when (e is CloseConnectionException or MalformedMessageException)
        {
            services.Events.NotAuthenticated(client.ConnectionId, client.Remote, client.Listener, client.ClientId, e.Message);
        }
        catch (Exception e) when (e is ConnectionResetException or ConnectionAbortedException or OperationCanceledException)
        {
            // The client has disconnected, or the broker stops.
        }
        catch (IOException e) when (client.Protocol.IsEncrypted)
        {
            // The client has gone in the middle of a TLS record.
            services.Events.NotAuthenticated(client.ConnectionId, client.Remote, client.Listener, client.ClientId, e.Message);
        }
        catch (Exception e)
        {
            services.Events.RequestFailed(e, client.ConnectionId, client.Remote, client.ClientId, "authentication");
        }
        finally
        {
            if (sasl.FailIfRefused(client.ClientId) is { } refusal)
            {
                services.Events.NotAuthenticated(client.ConnectionId, client.Remote, client.Listener, client.ClientId, refusal);
            }
        }

        return false;
    }

    /// <summary>Names the client by its certificate, if it has shown one.</summary>
    /// <returns>False if no rule makes a name of the certificate's subject that it may have. The connection is to be closed then.</returns>
    public bool LetInByCertificate(ConnectionContext connection, ClientInfo client, TlsOptions tls, NetworkEvents events)
    {
        if (connection.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is not { } certificate)
        {
            return true;
        }

        var subject = SubjectName.Of(certificate.SubjectName);
        var name = tls.PrincipalRules.NameOf(subject);
        if (name is null || (UserNames.IsBuiltIn(name) && !tls.AllowBuiltInUsers))
        {
            var reason = name is null
                ? $"No rule of security.tls.principal_mapping_rules applies to {subject}."
                : $"The certificate of {subject} would be the broker's own user {name}. If it is meant to have those rights, set security.tls.allow_built_in_users.";
            authenticator.Failed(ByCertificate(client, subject), reason);
            events.NotAuthenticated(client.ConnectionId, client.Remote, client.Listener, client.ClientId, reason);
            return false;
        }

        client.Principal = Principal.User(name);
        client.HasForeignCertificate = tls.AcceptsForeignCertificates;
        authenticator.Succeeded(ByCertificate(client, name), isRenewal: false);
        return true;
    }

    /// <summary>Counts and records a TLS handshake that has failed because of the client's certificate.</summary>
    /// <param name="subject">Null if the client has shown none that can be read.</param>
    public void RefuseCertificate(string listener, System.Net.IPEndPoint remote, string? subject, string reason) =>
        authenticator.Failed(new Login(ConnectionId: 0, listener, remote, "SSL", subject, ClientId: null), $"Authentication failed: {reason}");

    /// <summary>Call when the connection has ended.</summary>
    public void Leave(ClientInfo client)
    {
        client.Sasl?.End(client.ClientId);
        if (client.Sasl is null && client.Principal != Principal.Anonymous)
        {
            authenticator.LoggedOut(ByCertificate(client, client.Principal.Name));
        }
    }

    private static Login ByCertificate(ClientInfo client, string user) => new(client.ConnectionId, client.Listener, client.Remote, "SSL", user, client.ClientId);

    /// <returns>False when the client has disconnected.</returns>
    private async ValueTask<bool> ServeNextAsync(ConnectionContext connection, PipeWriter pipe, ClientInfo client, ResponseWriter output, ConnectionServices services, CancellationToken ending)
    {
        var input = connection.Transport.Input;
        // Set while the client has a place for a large request.
        ITimer? eviction = null;
        try
        {
            while (true)
            {
                var result = await input.ReadAsync(ending).ConfigureAwait(false);
                var buffer = result.Buffer;
                if (TryReadSize(buffer, client.Sasl!.TakesBareTokens) is { } size)
                {
                    if (buffer.Length >= Frame.SizePrefix + size)
                    {
                        // The check of a token may take long, which is not the client's fault.
                        eviction?.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
                        var frame = buffer.Slice(Frame.SizePrefix, size);
                        await (client.Sasl.TakesBareTokens ? AnswerTokenAsync(frame, client, pipe, eviction, ending) : AnswerAsync(frame, client, output, eviction, services.Time, ending)).ConfigureAwait(false);
                        input.AdvanceTo(frame.End);
                        return true;
                    }

                    if (size > (services.ConnectionMemory.IsShort ? BlockPool.SmallBytes : SmallRequestBytes) && eviction is null)
                    {
                        await _largeRequests.WaitAsync(client.Network, ending).ConfigureAwait(false);
                        eviction = services.Time.CreateTimer(_ => MakeWay(connection, client, services.Events), null, ArrivalTime, ArrivalTime);
                    }
                }

                input.AdvanceTo(buffer.Start, buffer.End);
                if (result.IsCompleted)
                {
                    return false;
                }
            }
        }
        finally
        {
            if (eviction is not null)
            {
                eviction.Dispose();
                _largeRequests.Release();
            }
        }
    }

    private void MakeWay(ConnectionContext connection, ClientInfo client, NetworkEvents events)
    {
        if (_largeRequests.IsAwaited)
        {
            events.NotAuthenticated(client.ConnectionId, client.Remote, client.Listener, client.ClientId, "it is too slow with a large request or its answer, and other clients wait.");
            connection.Abort();
        }
    }

    private int? TryReadSize(in ReadOnlySequence<byte> buffer, bool isToken)
    {
        if (buffer.Length < Frame.SizePrefix)
        {
            return null;
        }

        Span<byte> bytes = stackalloc byte[Frame.SizePrefix];
        buffer.Slice(0, Frame.SizePrefix).CopyTo(bytes);
        var size = BinaryPrimitives.ReadInt32BigEndian(bytes);
        var min = isToken ? 0 : RequestHeader.FixedSize;
        return size >= min && size <= authenticator.Options.MaxReceiveBytes
            ? size
            : throw new CloseConnectionException(OtherProtocols.Explain(size) ?? $"A request of {size} bytes before authentication; accepted: {min} to {authenticator.Options.MaxReceiveBytes} (security.sasl_max_receive_bytes). Is the client configured for this kind of listener?");
    }

    private async ValueTask AnswerAsync(ReadOnlySequence<byte> frame, ClientInfo client, ResponseWriter output, ITimer? eviction, TimeProvider time, CancellationToken ending)
    {
        var dispatched = dispatcher.Start(frame, client, time.GetTimestamp(), turn: null, room: null, ending);
        var started = await dispatched.Started.ConfigureAwait(false);
        var response = await started.Answer.ConfigureAwait(false);
        var answeredAt = time.GetTimestamp();
        if (dispatched.Context is { } context)
        {
            context.Times.HandledAt = answeredAt;
        }

        eviction?.Change(ArrivalTime, ArrivalTime);
        await output.WriteAsync(dispatched, response, answeredAt).ConfigureAwait(false);
        await output.FlushAsync().ConfigureAwait(false);
    }

    // KIP-152: nothing but a size goes around the tokens of old clients. A failure has no place in them, so only the end of the connection tells it.
    private static async ValueTask AnswerTokenAsync(ReadOnlySequence<byte> token, ClientInfo client, PipeWriter output, ITimer? eviction, CancellationToken ending)
    {
        var (step, _) = await client.Sasl!.NextAsync(token.ToArray(), client.ClientId, ending).ConfigureAwait(false);
        if (step.Failure is null)
        {
            eviction?.Change(ArrivalTime, ArrivalTime);
            BinaryPrimitives.WriteInt32BigEndian(output.GetSpan(Frame.SizePrefix), step.Token.Length);
            output.Advance(Frame.SizePrefix);
            output.Write(step.Token);
            await output.FlushAsync(ending).ConfigureAwait(false);
        }
    }

    /// <summary>Aborts the connection of a client that has gone. The transport does not notice that while a request waits, for example for the check of its password.</summary>
    private sealed class DepartureWatch : IDisposable
    {
        private volatile ConnectionContext? _connection;

        public DepartureWatch(ConnectionContext connection)
        {
            _connection = connection;
            connection.Features.Get<IConnectionHeartbeatFeature>()?.OnHeartbeat(static watch => ((DepartureWatch)watch).Look(), this);
        }

        // Kestrel cannot remove a callback from its heartbeat.
        public void Dispose() => _connection = null;

        private void Look()
        {
            // The last test is for a client that has logged in meanwhile. Its requests are carried out although it has gone.
            if (_connection is { } connection && connection.Features.Get<IConnectionSocketFeature>()?.Socket is { } socket && Peers.HasGone(socket) && _connection is not null)
            {
                connection.Abort();
            }
        }
    }
}
