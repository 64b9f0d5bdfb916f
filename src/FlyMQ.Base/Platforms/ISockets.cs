#pragma warning disable RS0030 // The seam is the one place that touches the system.
using System.Net.Sockets;

namespace FlyMQ.Base.Platforms;

/// <summary>What .NET has no members for on a TCP socket. Null means that the system does not tell.</summary>
public interface ISockets
{
    /// <summary>While set, the socket sends whole packets only. A hint.</summary>
    void HoldBackParts(Socket socket, bool holds);

    /// <summary>The socket takes no more while it has so many bytes that are not sent. A hint.</summary>
    void LimitUnsent(Socket socket, int bytes);

    /// <summary>True if the connection is known to be broken.</summary>
    /// <param name="halfCounts">Also if the peer has closed only its side.</param>
    bool HasEnded(Socket socket, bool halfCounts);

    /// <summary>The time since the peer's last byte.</summary>
    uint? SilentMs(Socket socket);

    /// <summary>The bytes that have arrived from the peer, and at the peer.</summary>
    (long Received, long Taken)? TrafficOf(Socket socket);

    /// <summary>The bytes that the socket was given, and those of them that have arrived at the peer.</summary>
    (long Written, long Taken)? SendingOf(Socket socket);
}
