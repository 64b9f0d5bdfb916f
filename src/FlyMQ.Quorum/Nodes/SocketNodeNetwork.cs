#pragma warning disable RS0030 // The connections between nodes are the one use of sockets below the broker.
using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Metadata;
using FlyMQ.Quorum.Raft;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// The cluster listener, and the connections to the other nodes. Handlers and the callers of connections continue on
/// the thread that polls the socket, so they must not block. Safe to call from any thread.
/// </summary>
internal sealed class SocketNodeNetwork : INodeNetwork, IAsyncDisposable
{
    /// <summary>From the first packet to the end of the hellos.</summary>
    public static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Far more than a node opens. It bounds what a fault there can cost this node.</summary>
    private const int MaxConnectionsOfPeer = 128;

    private static readonly TimeSpan SweepEvery = TimeSpan.FromSeconds(5),
        AcceptPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The time that handlers get to end when the network stops.</summary>
    private static readonly TimeSpan LastHandlers = TimeSpan.FromSeconds(2);

    private readonly ConcurrentDictionary<NodeApi, NodeHandler> _handlers = new();
    private readonly ConcurrentDictionary<NodeLink, bool> _links = new();
    private readonly ConcurrentDictionary<NodeLink, (NodeDirectory.Caller Caller, Task Ended)> _served = new();
    private readonly ConcurrentDictionary<int, bool> _tooOld = new();
    private readonly PendingHandshakes _handshakes = new();
    private readonly CancellationTokenSource _stopped = new();
    private readonly Socket _listener;
    private readonly ITimer _sweep;
    private readonly Task _accepting;

    /// <param name="nodes">The voters.</param>
    /// <param name="tls">Null lets in everybody who knows <paramref name="nodes"/>.</param>
    /// <exception cref="SocketException">The address cannot be bound.</exception>
    public SocketNodeNetwork(
        int nodeId,
        IReadOnlyDictionary<int, EndPoint> nodes,
        IPEndPoint listen,
        RaftTls? tls,
        TimeProvider time,
        ILogger logger,
        NodeDirectory? directory = null
    )
    {
        (Tls, Time, Events) = (tls, time, new NodeEvents(logger));
        Directory = directory ?? new NodeDirectory(nodeId, nodes, time) { Address = NodeHello.TextOf(nodes[nodeId]) };
        _listener = Bind(listen);
        if (Directory.Address.EndsWith(":0", StringComparison.Ordinal))
        {
            Directory.Address = $"{Directory.Address[..^1]}{((IPEndPoint)_listener.LocalEndPoint!).Port}";
        }

        Events.Listening(nodeId, $"{_listener.LocalEndPoint}");
        _sweep = time.CreateTimer(_ => Sweep(), state: null, SweepEvery, SweepEvery);
        _accepting = AcceptAsync();
    }

    public ImmutableArray<int> Peers => Directory.Peers;

    public NodeDirectory Directory { get; }

    public NodeHello Hello => Directory.Hello;

    public RaftTls? Tls { get; }

    public TimeProvider Time { get; }

    public NodeEvents Events { get; }

    public CancellationToken Stopped => _stopped.Token;

    /// <summary>The memory that the buffers of all connections have.</summary>
    public long BufferBytes => _links.Sum(link => link.Key.BufferBytes);

    public INodeConnection Connect(int nodeId) => new SocketNodeConnection(this, nodeId);

    public IMultiplexedConnection Multiplex(int nodeId) => new MultiplexedConnection(this, nodeId);

    /// <summary>Why this node exchanges nothing with a process; null if it does. An old release is logged once.</summary>
    public string? ObjectionTo(NodeHello other)
    {
        var objection = Directory.ObjectionTo(other);
        if (!other.IsTooOld)
        {
            _tooOld.TryRemove(other.NodeId, out _);
        }
        else if (_tooOld.TryAdd(other.NodeId, true))
        {
            Events.TooOld(objection!);
        }

        return objection;
    }

    public string? AddressOf(int nodeId) => Directory.AddressOf(nodeId);

    public void Serve(NodeApi api, NodeHandler handler) => _handlers[api] = handler;

    public NodeHandler? HandlerOf(NodeApi api) => _handlers.GetValueOrDefault(api);

    /// <summary>From now on the link's buffers are swept, and it is closed when the network stops.</summary>
    public void Watch(NodeLink link)
    {
        _links[link] = true;
        if (Stopped.IsCancellationRequested)
        {
            Close(link);
        }
    }

    public void Close(NodeLink link)
    {
        _links.TryRemove(link, out _);
        link.Close();
    }

    public void Sweep()
    {
        foreach (var (link, _) in _links)
        {
            link.Sweep();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopped.CancelAsync().ConfigureAwait(false);
        await _accepting.ConfigureAwait(false);
        _listener.Dispose();
        _sweep.Dispose();
        foreach (var (link, _) in _links)
        {
            Close(link);
        }

        await Task.WhenAll(_served.Values.Select(served => served.Ended))
            .WaitAsync(LastHandlers, Time)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static Socket Bind(IPEndPoint listen)
    {
        var isEveryAddress = listen.Address.Equals(IPAddress.IPv6Any);
        listen = isEveryAddress && !Socket.OSSupportsIPv6 ? new IPEndPoint(IPAddress.Any, listen.Port) : listen;
        var socket = new Socket(listen.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (isEveryAddress && Socket.OSSupportsIPv6)
            {
                socket.DualMode = true;
            }

            socket.Bind(listen);
            socket.Listen();
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private async Task AcceptAsync()
    {
        while (!Stopped.IsCancellationRequested)
        {
            Socket? socket = null;
            try
            {
                socket = await _listener.AcceptAsync(Stopped).ConfigureAwait(false);
                var address = ((IPEndPoint)socket.RemoteEndPoint!).Address;
                _ = ServeAsync(new NodeLink(socket), address);
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (Exception error) when (NodeLink.IsFailure(error))
            {
                // With a socket, its peer has gone already. Without one, the process may have no file handle left.
                socket?.Dispose();
                if (socket is null)
                {
                    Events.AcceptFailed(error.Message);
                    await Task.Delay(AcceptPause, Time, Stopped).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }
            }
        }
    }

    private async Task ServeAsync(NodeLink link, IPAddress address)
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Watch(link);
        try
        {
            if (await GreetAsync(link, address).ConfigureAwait(false) is { } caller)
            {
                _served[link] = (caller, ended.Task);
                await new ServedConnection(this, link, caller).RunAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            Close(link);
            link.Dispose();
            if (_served.TryRemove(link, out var served))
            {
                Directory.Release(served.Caller);
            }

            ended.SetResult();
        }
    }

    /// <returns>Null if the peer is refused.</returns>
    private async Task<NodeDirectory.Caller?> GreetAsync(NodeLink link, IPAddress address)
    {
        NodeDirectory.Caller? admitted = null;
        _handshakes.Add(address, link);
        using var late = new CancellationTokenSource(HandshakeTimeout, Time);
        try
        {
            // The next connection is accepted meanwhile.
            await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
            if (Tls is not null)
            {
                await link.Encrypt().AuthenticateAsServerAsync(Tls.Server, late.Token).ConfigureAwait(false);
            }

            var hello = await NodeHello.ReadAsync(link, late.Token).ConfigureAwait(false);
            var refusal = ObjectionTo(hello);
            if (refusal is null && Hello.Accepts(hello))
            {
                admitted = Directory.TryAdmit(hello, out var known) ? known : null;
                refusal = admitted is null
                    ? $"another process with node.id {hello.NodeId} runs at {known.Address}"
                    : null;
            }

            // A caller that does not fit learns the reason from this answer, and tells its operator.
            var answer = Hello with { Refusal = refusal, IsCallerReplaced = Directory.IsReplaced(hello) };
            await answer.WriteAsync(link, late.Token).ConfigureAwait(false);
            return admitted is { Connections: <= MaxConnectionsOfPeer }
                ? admitted
                : throw new IOException(
                    refusal
                        ?? $"it is node {hello.NodeId} of {hello.Nodes}, with {admitted?.Connections ?? 0} connections"
                );
        }
        catch (Exception error)
        {
            // Strangers can send anything, and TLS has many ways to fail.
            Events.Refused(address.ToString(), error.Message);
            if (admitted is not null)
            {
                Directory.Release(admitted);
            }

            return null;
        }
        finally
        {
            _handshakes.Remove(link);
        }
    }
}
