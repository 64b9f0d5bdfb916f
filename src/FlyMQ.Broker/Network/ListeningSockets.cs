using System.Net;
using System.Net.Sockets;

namespace FlyMQ.Broker.Network;

/// <summary>The sockets of an address: <c>localhost</c> has two, with the same port.</summary>
public static class ListeningSockets
{
    private const int Backlog = 512, Attempts = 20;

    /// <exception cref="SocketException">The address is in use, or is not this machine's.</exception>
    public static IReadOnlyList<Socket> Open(ListenAddress address)
    {
        var listeners = new List<Socket>();
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var first = Listen(address.Addresses[0], address.Port);
                listeners.Add(first);
                var port = ((IPEndPoint)first.LocalEndPoint!).Port;
                listeners.AddRange(address.Addresses.Skip(1).Select(other => ListenIfThere(other, port)).OfType<Socket>());
                return listeners;
            }
            catch (SocketException error)
            {
                listeners.ForEach(l => l.Dispose());
                listeners.Clear();
                // Any free port was wanted, and this one is taken on the other address.
                if (address.Port != 0 || attempt == Attempts || error.SocketErrorCode != SocketError.AddressAlreadyInUse)
                {
                    throw;
                }
            }
        }
    }

    private static Socket Listen(IPAddress address, int port)
    {
        if (address.Equals(IPAddress.IPv6Any) && !Socket.OSSupportsIPv6)
        {
            address = IPAddress.Any;
        }

        var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (address.Equals(IPAddress.IPv6Any))
            {
                socket.DualMode = true;
            }

            socket.Bind(new IPEndPoint(address, port));
            socket.Listen(Backlog);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    // A machine without IPv6 has no ::1.
    private static Socket? ListenIfThere(IPAddress address, int port)
    {
        try
        {
            return Listen(address, port);
        }
        catch (SocketException error) when (error.SocketErrorCode is SocketError.AddressNotAvailable or SocketError.AddressFamilyNotSupported)
        {
            return null;
        }
    }
}
