using System.Net;
using System.Net.Sockets;

namespace FlyMQ.TestKit.Processes;

/// <summary>
/// Hands out ports that nobody listens on. They lie below the range the kernel gives to outgoing connections, so that a broker which
/// is restarted finds its port still free. Test projects run side by side, and a port stays free until its broker listens. So a
/// process takes ports only from blocks that it has claimed.
/// </summary>
internal static class FreePorts
{
    private const int First = 20_000;
    private const int Count = 12_000;
    private const int BlockSize = 50;
    private static readonly Lock Gate = new();

    /// <summary>A block's claim is a UDP socket on its first port. It ends with the process.</summary>
    private static readonly Dictionary<int, UdpClient> Claims = [];

    private static int _next = Environment.ProcessId * 61 % Count;

    /// <summary>The first of <paramref name="count"/> free ports in a row.</summary>
    public static int Take(int count)
    {
        lock (Gate)
        {
            for (var attempt = 0; attempt < Count; attempt++)
            {
                var port = First + _next;
                _next = (_next + count) % (Count - count);
                if (Enumerable.Range(port, count).All(p => p % BlockSize != 0 && Claim(p - (p % BlockSize)) && IsFree(p)))
                {
                    return port;
                }
            }
        }

        throw new InvalidOperationException($"no {count} free ports in a row between {First} and {First + Count}");
    }

    private static bool Claim(int block)
    {
        try
        {
            return Claims.ContainsKey(block) || Claims.TryAdd(block, new(new IPEndPoint(IPAddress.Loopback, block)));
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static bool IsFree(int port)
    {
        try
        {
            using var listener = new TcpListener(IPAddress.Loopback, port);
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
