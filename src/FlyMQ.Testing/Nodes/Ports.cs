using System.Net;
using System.Net.Sockets;

namespace FlyMQ.Testing.Nodes;

/// <summary>Finds free ports on loopback, and keeps them for their nodes.</summary>
internal sealed class Ports : IDisposable
{
    private readonly List<Socket> _held = [];

    public int Take()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _held.Add(socket);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        return ((IPEndPoint)socket.LocalEndPoint!).Port;
    }

    /// <summary>
    /// Lets the nodes listen. Linux allows that beside a socket that is only bound, and gives that socket's port to
    /// nobody who asks for a free one. So a stopped node keeps its ports there.
    /// </summary>
    public void HandOver()
    {
        using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            probe.Bind(new IPEndPoint(IPAddress.Loopback, Take()));
            probe.Listen();
        }
        catch (SocketException)
        {
            // This system lets only one socket have a port.
            Dispose();
        }
    }

    public void Dispose() => _held.ForEach(socket => socket.Dispose());
}
