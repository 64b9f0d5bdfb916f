using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Network.Tls;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Requests.Quotas;
using FlyMQ.Security;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Network;

/// <summary>The addresses of one named listener.</summary>
/// <param name="Port">0 for any that is free.</param>
/// <param name="Protocol">Whether clients authenticate, and whether their bytes are encrypted.</param>
/// <param name="OptionalAddresses">Bound where the machine has them, such as ::1 beside 127.0.0.1.</param>
public sealed record ListenerBinding(string Name, IPAddress Address, IReadOnlyList<IPAddress> OptionalAddresses, int Port, SecurityProtocol Protocol = SecurityProtocol.Plaintext);

/// <summary>
/// The sockets that clients connect to, on Kestrel's connections alone: no HTTP. Accepts, counts, refuses past the limits, and drains at the end.
/// </summary>
public sealed class ClientListeners : IAsyncDisposable
{
    private static readonly TimeSpan HandshakesAtStop = TimeSpan.FromSeconds(1);

    private readonly ConnectionServices _services;
    // The broker's requests to itself are not among the slow ones of clients.
    private readonly SlowRequests _ownSlow;
    private readonly Func<NetworkLimits> _limits;
    private readonly ILoggerFactory _loggers;
    private readonly NetworkEvents _events;
    private readonly ConnectionMemory _memory;
    private readonly BlockPool _blocks;
    private readonly ConcurrentDictionary<long, (ClientConnection Connection, Task Running)> _connections = new();
    private readonly ConcurrentDictionary<IPAddress, int> _perAddress = new();
    private readonly ConnectionShares _shares;
    private readonly TaskCompletionSource _open = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TlsTermination _termination;
    private readonly TlsOptions _tls;
    private readonly ClientQuotas _quotas;
    private TlsCertificates? _certificates;
    private KestrelHost? _host;
    private long _lastConnectionId;
    private int _count;
    private long _refusedByLimit;
    private long _refusedByAddress;
    private long _refusedByMemory;
    private readonly CancellationTokenSource _stopping = new();
    private volatile bool _draining;
    private volatile OwnConnection? _own;

    /// <param name="gate">Serves clients that have not authenticated; null where no listener asks them to.</param>
    /// <param name="tls">The certificates of listeners that are encrypted; null where none is.</param>
    /// <param name="quotas">How many connections an address may open in a second; null for any number.</param>
    public ClientListeners(
        RequestDispatcher dispatcher, SlowRequests slow, Func<NetworkLimits> limits, ConnectionMemory memory, TimeProvider time, ILoggerFactory loggers, AuthenticationGate? gate = null, TlsOptions? tls = null, ClientQuotas? quotas = null)
    {
        _tls = tls ?? new TlsOptions();
        _quotas = quotas ?? ClientQuotas.None;
        _limits = limits;
        _loggers = loggers;
        _events = new NetworkEvents(loggers.CreateLogger("FlyMQ.Network"));
        _termination = new TlsTermination(_events, memory);
        _memory = memory;
        _blocks = new BlockPool(memory);
        _shares = new ConnectionShares(memory.Limit);
        _services = new ConnectionServices(dispatcher, _memory, _blocks, slow, _events, time) { Gate = gate, ArePlacesShort = () => ActiveConnections > limits().EffectiveMaxConnections / 2 };
        _ownSlow = new SlowRequests(time);
    }

    /// <summary>Limits what the system keeps for the clients' sockets.</summary>
    public SocketMemory Sockets { get; init; } = new(long.MaxValue);

    /// <summary>Connections that are open, those included that are about to be refused.</summary>
    public int ActiveConnections => Volatile.Read(ref _count);

    /// <summary>True if a client from a new address would be admitted to a full broker.</summary>
    public bool CanAdmitNewAddress => _shares.CanAdmitNewAddress(lacksOnlyMemory: ActiveConnections < _limits().EffectiveMaxConnections);

    /// <summary>Connections that were served since the start.</summary>
    public long TotalConnections => Volatile.Read(ref _lastConnectionId);

    /// <summary>Connections that were refused since the start, because there were too many of all or of one address, or because all together took too much memory.</summary>
    public (long MaxConnections, long MaxConnectionsPerIp, long ConnectionMemory) Refused =>
        (Interlocked.Read(ref _refusedByLimit), Interlocked.Read(ref _refusedByAddress), Interlocked.Read(ref _refusedByMemory));

    /// <summary>When the first certificate of the broker's chain expires; null when no listener has one.</summary>
    public DateTimeOffset? CertificateExpiry => _certificates?.Expiry;

    /// <inheritdoc cref="TlsCertificates.Invalidity"/>
    public string? CertificateInvalidity => _certificates?.Invalidity;

    /// <inheritdoc cref="TlsCertificates.MissingName"/>
    public string? MissingCertificateName => _certificates?.MissingName;

    /// <summary>The advertised hosts of the listeners with TLS.</summary>
    public IReadOnlyList<string> EncryptedHosts { get; init; } = [];

    /// <summary>Adds TLS to the listener of the admin API. Each connection gets the newest certificate.</summary>
    public void UseTlsForHttp(ListenOptions listen) => _termination.UseForHttp(listen, () => _certificates!.ForHttp);

    /// <summary>Requests that are started and not answered yet, of all connections.</summary>
    public int InFlight
    {
        get
        {
            var all = 0;
            foreach (var (_, (connection, _)) in _connections)
            {
                all += connection.InFlight;
            }

            return all;
        }
    }

    /// <summary>Lets go of memory that is only kept for the next request.</summary>
    public void GiveBackMemory() => _blocks.Trim();

    /// <summary>The number of open connections by client software, the most frequent first.</summary>
    public IReadOnlyList<ClientSoftware> Software() =>
    [
        .. _connections.Values.Select(c => c.Connection.Client).GroupBy(c => (c.SoftwareName, c.SoftwareVersion))
            .Select(g => new ClientSoftware(g.Key.SoftwareName, g.Key.SoftwareVersion, g.Count()))
            .OrderByDescending(s => s.Connections).ThenBy(s => s.Name, StringComparer.Ordinal).ThenBy(s => s.Version, StringComparer.Ordinal),
    ];

    /// <summary>Binds and begins to accept. Clients that connect early wait for <see cref="Open"/>.</summary>
    /// <returns>The addresses of each listener, in its order.</returns>
    /// <exception cref="IOException">An address is in use or is not this machine's.</exception>
    /// <exception cref="InvalidDataException">A certificate cannot be used.</exception>
    public async Task<IReadOnlyList<IReadOnlyList<IPEndPoint>>> StartAsync(IReadOnlyList<ListenerBinding> bindings, CancellationToken cancellation)
    {
        _certificates = _tls.ForAdmin || bindings.Any(b => b.Protocol.IsEncrypted) ? new TlsCertificates(_tls, _events, _services.Time, _memory.SharesProcess, EncryptedHosts) : null;
        var bound = new List<(int Listener, ListenOptions Options)>();
        _host = new KestrelHost(
            _loggers,
            kestrel =>
            {
                for (var i = 0; i < bindings.Count; i++)
                {
                    bound.AddRange(Listen(kestrel, bindings[i]).Select(options => (i, options)));
                }
            },
            services => TuneSockets(services, bindings));
        await _host.StartAsync(answer: null, cancellation).ConfigureAwait(false);
        return [.. bindings.Select((_, i) => (IReadOnlyList<IPEndPoint>)[.. bound.Where(b => b.Listener == i).Select(b => b.Options.IPEndPoint!)])];
    }

    /// <summary>The clients that are connected and have logged in.</summary>
    public IEnumerable<ClientInfo> Clients => _connections.Select(static c => c.Value.Connection.Client);

    /// <summary>Serves a connection that has no socket, and whose client has logged in elsewhere. Its requests meet all limits of other clients' requests.</summary>
    public Task ServeInProcessAsync(ConnectionContext context, ClientInfo client) => new ClientConnection(context, client, _limits(), _services).RunAsync();

    /// <summary>Breaks off the connections of all clients that have logged in.</summary>
    public void AbortAll()
    {
        foreach (var (connection, _) in _connections.Values)
        {
            connection.Abort();
        }
    }

    /// <summary>From now on requests are served.</summary>
    public void Open() => _open.TrySetResult();

    /// <summary>Announces the broker's next connection to itself. It is served without TLS and SASL, and is neither counted nor limited.</summary>
    public void Expect(OwnConnection connection) => _own = connection;

    /// <summary>No request is started any more; those under way are answered. Cancellation abandons the wait.</summary>
    public async Task DrainAsync(CancellationToken cancellation)
    {
        _draining = true;
        await _stopping.CancelAsync().ConfigureAwait(false);
        Open();
        foreach (var (connection, _) in _connections.Values)
        {
            connection.Drain();
        }

        await Task.WhenAll(_connections.Values.Select(c => c.Running)).WaitAsync(cancellation).ConfigureAwait(false);
        if (_host is not null)
        {
            // Only TLS handshakes may be left, which clients can draw out.
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            limit.CancelAfter(HandshakesAtStop);
            await _host.StopAsync(limit.Token).ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_host is not null)
        {
            await _host.DisposeAsync().ConfigureAwait(false);
        }

        _certificates?.Dispose();
        _stopping.Dispose();
    }

    private void TuneSockets(IServiceCollection services, IReadOnlyList<ListenerBinding> bindings) => services
        .Replace(ServiceDescriptor.Singleton<IMemoryPoolFactory<byte>>(new BlockPoolFactory(_blocks)))
        .Configure<SocketTransportOptions>(o =>
        {
            o.IOQueueCount = 1;
            o.UnsafePreferInlineScheduling = true;
            o.NoDelay = true;
            o.Backlog = 1024;
            o.CreateBoundListenSocket = address => Peers.Listen(
                address, leavesIPv4: address is IPEndPoint { Port: > 0 and var port } && bindings.Any(b => b.Port == port && b.Address.AddressFamily == AddressFamily.InterNetwork));
            // The transport receives again only when the connection has looked at every byte. If it met a reset earlier, its pipe would throw instead of handing out the requests that came before.
            o.MaxReadBufferSize = 1;
            // Bytes that are encrypted and not sent: one record of TLS.
            o.MaxWriteBufferSize = 2 * BlockPool.SmallBytes;
        });

    /// <returns>The options of each of the listener's addresses.</returns>
    private List<ListenOptions> Listen(KestrelServerOptions kestrel, ListenerBinding binding)
    {
        var optional = binding.OptionalAddresses.Where(IsAvailable).ToList();
        // Both addresses of localhost get the same port, so that either way in is the advertised one.
        var port = binding.Port == 0 && optional.Count > 0 ? FreePort(binding.Address, optional) : binding.Port;
        List<ListenOptions> bound = [];
        foreach (var address in optional.Prepend(binding.Address))
        {
            kestrel.Listen(address, port, listen =>
            {
                bound.Add(listen);
                // A client counts before its TLS handshake, which takes the broker more work than the client.
                listen.Use(next => connection => AdmitAsync(connection, binding.Protocol.IsEncrypted, next));
                if (binding.Protocol.IsEncrypted)
                {
                    CertificateRefusal refuse = (remote, subject, reason) => _services.Gate!.RefuseCertificate(binding.Name, remote, subject, reason);
                    _termination.Use(
                        listen, (remote, tryKeep) => _certificates!.ForClient(remote, binding.Protocol.HasSasl, tryKeep, refuse), _certificates!.AsksClients(binding.Protocol.HasSasl) ? refuse : null);
                }

                listen.Run(connection => ServeAsync(connection, NewClient(binding, connection)));
            });
        }

        return bound;
    }

    /// <summary>Lets a connection go on if there are not too many, once the broker is open.</summary>
    private async Task AdmitAsync(ConnectionContext context, bool isEncrypted, ConnectionDelegate next)
    {
        var remote = RemoteOf(context);
        if (_own is { } own && own.HasEnds(remote, context.LocalEndPoint) && await own.IsConnected.ConfigureAwait(false))
        {
            var services = _services with { Dispatcher = own.Dispatcher, Slow = _ownSlow, Gate = null };
            // No client has this network. Behind a proxy on the same machine, all clients have the broker's address, and the canary would wait behind them.
            var self = new ClientInfo(connectionId: 0, listener: "", remote) { Network = IPAddress.None };
            await new ClientConnection(context, self, _limits(), services).RunAsync().ConfigureAwait(false);
            return;
        }

        var limits = _limits();
        var ofAddress = _perAddress.AddOrUpdate(remote.Address, 1, static (_, n) => n + 1);
        var all = Interlocked.Increment(ref _count);
        _memory.AddConnection(isEncrypted);
        try
        {
            // Before the broker is open, too: clients that give up and connect again would use up the file handles while it starts.
            using var admission = TryAdmit(context, limits, all, ofAddress, isEncrypted);
            if (admission is null)
            {
                context.Abort();
                return;
            }

            if (_quotas.Connect(remote.Address.IsIPv4MappedToIPv6 ? remote.Address.MapToIPv4() : remote.Address) is { Ticks: > 0 } pause)
            {
                // As in Kafka, the client learns of it late, so that it does not try again at once.
                await Task.Delay(pause, _services.Time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                context.Abort();
                return;
            }

            using var queue = context.Features.Get<IConnectionSocketFeature>() is { Socket: var socket } ? Sockets.Open(socket, all) : null;
            context.Features.Set(queue);
            context.Features.Set(admission);
            await _open.Task.ConfigureAwait(false);
            await Hangup.AfterAsync(context, next, ClientConnection.LastAnswersTimeout, _services.Time).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _count);
            _memory.RemoveConnection(isEncrypted);
            if (_perAddress.AddOrUpdate(remote.Address, 0, static (_, n) => n - 1) <= 0)
            {
                _perAddress.TryRemove(KeyValuePair.Create(remote.Address, 0));
            }
        }
    }

    /// <param name="all">The open connections, including this one.</param>
    /// <param name="ofAddress">Those of its address.</param>
    /// <returns>Null if the connection is refused.</returns>
    private ConnectionShares.Admission? TryAdmit(ConnectionContext context, NetworkLimits limits, int all, int ofAddress, bool isEncrypted)
    {
        var remote = RemoteOf(context);
        if (ofAddress > limits.MaxConnectionsPerIp)
        {
            Interlocked.Increment(ref _refusedByAddress);
            _events.Refused(remote, $"{limits.MaxConnectionsPerIp} connections of this address are open (network.max_connections_per_ip).");
            return null;
        }

        var areTooMany = all > limits.EffectiveMaxConnections;
        if (!areTooMany && !_memory.IsFull)
        {
            return _shares.Admit(context, isEncrypted, isProvisional: ConnectionShares.IsNearlyFull(all, limits.EffectiveMaxConnections) || ConnectionShares.IsNearlyFull(_memory.Used, _memory.Limit));
        }

        if (!areTooMany && _shares.TryAdmitBeyondMemory(context, isEncrypted) is { } beyond)
        {
            return beyond;
        }

        ref var refused = ref areTooMany ? ref _refusedByLimit : ref _refusedByMemory;
        var reason = !areTooMany ? $"the {all} connections take {_memory.Used} bytes; they may take {_memory.Limit} (network.connection_memory_bytes)."
            : all > limits.MaxConnections ? $"{limits.MaxConnections} connections are open (network.max_connections)."
            : $"{limits.HandlesForConnections} connections are open, for which the process' limit of open files has room (LimitNOFILE of systemd, ulimit -n).";
        if (_shares.TryDisplace(context, isEncrypted, _memory.Used) is not var (admission, displaced))
        {
            Interlocked.Increment(ref refused);
            _events.Refused(remote, reason);
            return null;
        }

        Interlocked.Add(ref refused, displaced.Count);
        foreach (var leaving in displaced)
        {
            _events.Displaced(leaving.Remote, remote, reason);
            leaving.Close();
        }

        return admission;
    }

    internal static IPEndPoint RemoteOf(ConnectionContext context) => context.RemoteEndPoint as IPEndPoint ?? new IPEndPoint(IPAddress.None, 0);

    private ClientInfo NewClient(ListenerBinding listener, ConnectionContext context)
    {
        var (id, remote) = (Interlocked.Increment(ref _lastConnectionId), RemoteOf(context));
        return new ClientInfo(id, listener.Name, remote)
        {
            Access = new KnownAccess(_memory), Protocol = listener.Protocol, Sasl = listener.Protocol.HasSasl ? _services.Gate!.NewSession(id, listener.Name, remote) : null,
        };
    }

    private async Task ServeAsync(ConnectionContext context, ClientInfo client)
    {
        _events.Connected(client.ConnectionId, client.Remote, client.Listener);
        // A connection may end on a thread of Kestrel's, which the stop waits for. So the stop must not go on there.
        var running = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        try
        {
            var isIn = client.Sasl is null
                ? client.Protocol != SecurityProtocol.Ssl || _services.Gate!.LetInByCertificate(context, client, _tls, _services.Events)
                : await _services.Gate!.LetInAsync(context, client, _services, _stopping.Token).ConfigureAwait(false);
            if (!isIn)
            {
                return;
            }

            var connection = new ClientConnection(context, client, _limits(), _services);
            // Produces with acks=0 go on after their connection is closed. Those of a displaced one must not, because its room is given away.
            using var displaced = context.Features.Get<ConnectionShares.Admission>()!.Closed.UnsafeRegister(static state => ((ClientConnection)state!).DropRequests(), connection);
            _connections[client.ConnectionId] = (connection, running.Task);
            if (_draining)
            {
                connection.Drain();
            }

            await connection.RunAsync().ConfigureAwait(false);
        }
        finally
        {
            _connections.TryRemove(client.ConnectionId, out _);
            running.SetResult();
            _services.Gate?.Leave(client);
            client.Access.Forget();
            client.Fetching.Leave();
            client.Ended?.Invoke();
            _events.Disconnected(client.ConnectionId, client.Remote);
        }
    }

    private static bool IsAvailable(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static int FreePort(IPAddress address, List<IPAddress> others)
    {
        while (true)
        {
            using var first = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            first.Bind(new IPEndPoint(address, 0));
            var port = ((IPEndPoint)first.LocalEndPoint!).Port;
            if (others.TrueForAll(other => IsFree(other, port)))
            {
                return port;
            }
        }
    }

    private static bool IsFree(IPAddress address, int port)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.Bind(new IPEndPoint(address, port));
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
