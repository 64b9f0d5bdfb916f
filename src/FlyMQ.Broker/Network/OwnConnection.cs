using System.Net;
using System.Net.Sockets;
using FlyMQ.Broker.Requests;

namespace FlyMQ.Broker.Network;

/// <summary>
/// A connection of the broker to one of its own listeners. The listener knows it by the addresses of its two ends, which no other connection can have while this one is open. So it needs no
/// password or certificate, and there is none to steal.
/// </summary>
public sealed class OwnConnection : IDisposable
{
    private readonly Socket _socket;
    private readonly IPEndPoint _to;
    private readonly TaskCompletionSource<bool> _connected = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile IPEndPoint? _from;

    /// <param name="listener">The address that the listener is bound to.</param>
    /// <param name="dispatcher">Serves this connection's requests in place of the clients' dispatcher.</param>
    public OwnConnection(IPEndPoint listener, RequestDispatcher dispatcher)
    {
        // A listener on every address of IPv6 takes IPv4 too, and a container may have no ::1.
        _to = listener.Address.Equals(IPAddress.Any) || listener.Address.Equals(IPAddress.IPv6Any) ? new IPEndPoint(IPAddress.Loopback, listener.Port) : Plain(listener);
        _socket = new Socket(_to.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        Dispatcher = dispatcher;
    }

    public RequestDispatcher Dispatcher { get; }

    /// <summary>True once the connection stands. Until then another program may bind the same port and connect first.</summary>
    public Task<bool> IsConnected => _connected.Task;

    /// <summary>Whether an accepted connection has the ends of this one. It is this one if <see cref="IsConnected"/> says so too.</summary>
    public bool HasEnds(IPEndPoint remote, EndPoint? local) => _from is { } from && from.Port == remote.Port && from.Equals(Plain(remote)) && local is IPEndPoint to && _to.Equals(Plain(to));

    /// <returns>A stream that ends with this object.</returns>
    /// <exception cref="IOException">The listener does not take the connection.</exception>
    public async Task<Stream> OpenAsync(CancellationToken cancellation)
    {
        try
        {
            _socket.Bind(new IPEndPoint(_to.Address, 0));
            _from = (IPEndPoint)_socket.LocalEndPoint!;
            await _socket.ConnectAsync(_to, cancellation).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            throw new IOException($"{_to} takes no connection{(e is SocketException ? $": {e.Message}" : "")}.", e);
        }

        _connected.SetResult(true);
        return new NetworkStream(_socket, ownsSocket: false);
    }

    public void Dispose()
    {
        // Before the port is free for others.
        _from = null;
        _connected.TrySetResult(false);
        _socket.Dispose();
    }

    private static IPEndPoint Plain(IPEndPoint end) => end.Address.IsIPv4MappedToIPv6 ? new IPEndPoint(end.Address.MapToIPv4(), end.Port) : end;
}
