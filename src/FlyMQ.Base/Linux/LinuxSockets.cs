#pragma warning disable RS0030 // The seam is the one place that touches the system.
using System.Net.Sockets;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Linux;

internal sealed class LinuxSockets : ISockets
{
    private const int Tcp = 6,
        Cork = 3,
        TcpInfo = 11,
        UnsentLowWater = 25;
    private const byte Closed = 7,
        CloseWait = 8;

    // Places in Linux' struct tcp_info.
    private const int PacketsOnTheirWay = 24,
        MsSinceData = 52,
        BytesTaken = 120,
        BytesReceived = 128,
        BytesUnsent = 144,
        BytesSent = 200,
        BytesSentAgain = 208;
    private const int TrafficInfoBytes = 136,
        SendingInfoBytes = 216;

    private static readonly byte[] On = [1, 0, 0, 0],
        Off = [0, 0, 0, 0];

    public void HoldBackParts(Socket socket, bool holds) => socket.SetRawSocketOption(Tcp, Cork, holds ? On : Off);

    public void LimitUnsent(Socket socket, int bytes) =>
        socket.SetRawSocketOption(Tcp, UnsentLowWater, BitConverter.GetBytes(bytes));

    public uint? SilentMs(Socket socket)
    {
        Span<byte> info = stackalloc byte[MsSinceData + sizeof(uint)];
        return socket.GetRawSocketOption(Tcp, TcpInfo, info) > MsSinceData
            ? BitConverter.ToUInt32(info[MsSinceData..])
            : null;
    }

    public (long Received, long Taken)? TrafficOf(Socket socket)
    {
        Span<byte> info = stackalloc byte[TrafficInfoBytes];
        return TryRead(socket, info)
            ? (BitConverter.ToInt64(info[BytesReceived..]), BitConverter.ToInt64(info[BytesTaken..]))
            : null;
    }

    public (long Written, long Taken)? SendingOf(Socket socket)
    {
        Span<byte> info = stackalloc byte[SendingInfoBytes];
        if (!TryRead(socket, info) || info[0] == Closed)
        {
            return null;
        }

        var (taken, unsent) = (BitConverter.ToInt64(info[BytesTaken..]), BitConverter.ToUInt32(info[BytesUnsent..]));
        // The counters may run ahead, because they include packets that this machine has dropped.
        var sent =
            BitConverter.ToUInt32(info[PacketsOnTheirWay..]) == 0
                ? taken
                : BitConverter.ToInt64(info[BytesSent..]) - BitConverter.ToInt64(info[BytesSentAgain..]);
        return (sent + unsent, taken);
    }

    public bool HasEnded(Socket socket, bool halfCounts)
    {
        try
        {
            // The state is the first byte.
            Span<byte> info = stackalloc byte[1];
            return socket.GetRawSocketOption(Tcp, TcpInfo, info) == 1
                && (info[0] == Closed || (halfCounts && info[0] == CloseWait));
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return true;
        }
    }

    private static bool TryRead(Socket socket, Span<byte> info)
    {
        try
        {
            return socket.GetRawSocketOption(Tcp, TcpInfo, info) == info.Length;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }
}
