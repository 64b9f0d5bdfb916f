using System.Formats.Asn1;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using FlyMQ.Broker.Limits;
using FlyMQ.Security.Users;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace FlyMQ.Broker.Network.Tls;

/// <summary>Adds TLS to listeners, with the limits that keep strangers from taking the broker's threads and memory. The admin API shares the threads with Kafka's clients.</summary>
internal sealed class TlsTermination(NetworkEvents events, ConnectionMemory memory)
{
    // Places for handshakes. The other cores serve clients that are connected.
    private readonly FairPlaces _firstSteps = new(Math.Max(1, Environment.ProcessorCount / 2)), _laterSteps = new(Math.Max(1, Environment.ProcessorCount / 4)), _largeSteps = new(1);

    /// <param name="listen">The listener.</param>
    /// <param name="optionsFor">Returns the certificate and the checks for a client. The checks ask the function for the memory that the client's certificates keep.</param>
    /// <param name="refuse">Is told of malformed certificates. Null if those options do not make the client send any.</param>
    public void Use(ListenOptions listen, Func<IPEndPoint, Func<long, bool>, SslServerAuthenticationOptions> optionsFor, CertificateRefusal? refuse) =>
        Use(listen, optionsFor, refuse, ConnectionMemory.BytesOfHandshake);

    /// <summary>Adds TLS to the admin API. Its own limit on connections bounds the handshakes. If they counted as memory of Kafka's connections, they could keep Kafka clients out.</summary>
    public void UseForHttp(ListenOptions listen, Func<SslServerAuthenticationOptions> options) => Use(listen, (_, _) => options(), refuse: null, countedBytes: 0);

    private void Use(ListenOptions listen, Func<IPEndPoint, Func<long, bool>, SslServerAuthenticationOptions> optionsFor, CertificateRefusal? refuse, int countedBytes)
    {
        listen.Use(next => async connection =>
        {
            var remote = ClientListeners.RemoteOf(connection);
            var records = new TlsRecordTransport(connection.Transport, Refused)
            {
                TryKeep = bytes => TryKeep(connection.Features.Get<HandshakeTransport>()!, bytes, isCounted: countedBytes > 0),
            };
            var handshake = new HandshakeTransport(records, _firstSteps, _laterSteps, _largeSteps, FailedLogins.NetworkOf(remote.Address), Refused)
            {
                Guard = refuse is not null ? memory.Requests.Guard : MemoryGuard.None,
                Closed = connection.ConnectionClosed,
                Threads = memory.Threads,
            };
            connection.Transport = handshake;
            connection.Features.Set(records);
            connection.Features.Set(handshake);
            connection.Features.Get<YieldingTransport>()!.IsSuspended = true;
            memory.Add(countedBytes);
            try
            {
                await next(connection).ConfigureAwait(false);
                Explain(connection.Features.Get<ITlsHandshakeFeature>()?.Exception);
            }
            catch (Exception e) when (e is CryptographicException or AsnContentException)
            {
                Explain(e);
            }
            finally
            {
                EndOnce(handshake, countedBytes);
                memory.Add(countedBytes > 0 ? -handshake.KeptBytes : 0);
            }

            void Refused(string reason) => events.Refused(remote, reason);

            // Kestrel keeps a failed handshake to itself. A certificate that was read and refused has its line already.
            void Explain(Exception? failure)
            {
                if ((failure is AuthenticationException ? failure.InnerException : failure) is (CryptographicException or AsnContentException) and var cause)
                {
                    var reason = $"the client's certificate is malformed: {cause.Message}";
                    Refused(reason);
                    refuse?.Invoke(remote, subject: null, reason);
                }
                else if (failure is AuthenticationException && connection.Features.Get<SslServerAuthenticationOptions>() is null)
                {
                    // .NET asks for our options when it has a hello.
                    Refused("the client has not begun its TLS handshake with a hello.");
                }
            }
        });
        listen.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = hello => ValueTask.FromResult(OptionsOf(hello.Connection, optionsFor)) });
        listen.Use(next => connection =>
        {
            EndOnce(connection.Features.Get<HandshakeTransport>()!, countedBytes);
            connection.Features.Get<YieldingTransport>()!.IsSuspended = false;
            connection.Transport = connection.Features.Get<TlsRecordTransport>()!.Establish(connection.Transport);
            return next(connection);
        });
    }

    // A client sends a second hello if the broker does not know its first key share. .NET asks again then, and throws if it gets another callback.
    private SslServerAuthenticationOptions OptionsOf(ConnectionContext connection, Func<IPEndPoint, Func<long, bool>, SslServerAuthenticationOptions> optionsFor)
    {
        var options = connection.Features.Get<SslServerAuthenticationOptions>() ?? optionsFor(ClientListeners.RemoteOf(connection), bytes => TryKeep(connection.Features.Get<HandshakeTransport>()!, bytes, isCounted: true));
        // Kestrel would fill in the protocols of HTTP, and refuse a client that offers only others (ALPN).
        options.ApplicationProtocols ??= [];
        connection.Features.Set(options);
        return options;
    }

    // The connection was admitted with the memory of a handshake. More than that must leave room for other clients. A connection that is not counted gets no more.
    private bool TryKeep(HandshakeTransport handshake, long bytes, bool isCounted)
    {
        var counted = isCounted ? bytes : 0;
        memory.Add(counted);
        if (handshake.KeptBytes + bytes > ConnectionMemory.BytesOfHandshake && !(isCounted && memory.HasPlenty))
        {
            memory.Add(-counted);
            return false;
        }

        handshake.KeptBytes += bytes;
        return true;
    }

    private void EndOnce(HandshakeTransport handshake, int countedBytes)
    {
        if (!handshake.IsOver)
        {
            handshake.EndHandshake();
            memory.Add(-countedBytes);
        }
    }
}
