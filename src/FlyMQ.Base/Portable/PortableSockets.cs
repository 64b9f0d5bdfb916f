#pragma warning disable RS0030 // The seam is the one place that touches the system.
using System.Net.Sockets;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Portable;

/// <summary>Gives no hints and knows no counters. The end of a connection shows in its next receive or send.</summary>
internal sealed class PortableSockets : ISockets
{
    public void HoldBackParts(Socket socket, bool holds) { }

    public void LimitUnsent(Socket socket, int bytes) { }

    // Not Poll and Available: a receive between the two would make a live connection look closed.
    public bool HasEnded(Socket socket, bool halfCounts) => socket.SafeHandle.IsClosed;

    public uint? SilentMs(Socket socket) => null;

    public (long Received, long Taken)? TrafficOf(Socket socket) => null;

    public (long Written, long Taken)? SendingOf(Socket socket) => null;
}
