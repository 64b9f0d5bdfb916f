using System.Buffers.Binary;
using System.Net.Sockets;
using FlyMQ.TestKit.Wire;

namespace FlyMQ.Broker.Tests.Running;

/// <summary>
/// Connections that send something and fall silent. What they keep is the heap that their end frees, which leaves out caches and pools. The broker is in this process, so no other
/// test may run meanwhile.
/// </summary>
internal sealed class SilentCrowd
{
    public const int Size = 32;

    /// <summary>The size of the heap is not exact.</summary>
    private const int SlackBytes = 8 << 10;

    private const int Tcp = 6, TcpMaxSegment = 2, Attempts = 3, MaxLooks = 30;

    private readonly List<Socket> _sockets = [];
    private readonly List<Task> _sending = [];

    private SilentCrowd()
    {
    }

    /// <summary>Fails if a crowd keeps more memory than the broker counts.</summary>
    /// <param name="broker">Gets no other connections meanwhile.</param>
    /// <param name="what">Names the case in the failure.</param>
    /// <param name="act">Lets the crowd do its part. A failure is tried again, because the broker may not have come to rest.</param>
    /// <param name="receiveBytes">The window of each connection. It is small, so that unread answers stay with the broker.</param>
    public static async Task KeepsWhatIsCountedAsync(TestBroker broker, string what, Func<SilentCrowd, Task> act, int receiveBytes = 1)
    {
        var each = long.MaxValue;
        for (var attempt = 0; attempt < Attempts && each > SlackBytes; attempt++)
        {
            var (crowd, earlier, others) = (new SilentCrowd(), broker.Broker.TotalConnections, broker.Broker.ActiveConnections);
            // The shared pool may drop some arrays of earlier tests at each collection. A heap that shrinks that way was even larger before the crowd came.
            var before = attempt > 0 ? Uncounted(broker) : 0;
            long silent;
            try
            {
                await crowd.ConnectAsync(broker, receiveBytes);
                await Until.TrueAsync(() => Task.FromResult(broker.Broker.TotalConnections == earlier + Size), "the crowd's connections");
                await act(crowd);
                await RestAsync(TimeSpan.FromMilliseconds(15 << (3 * attempt)));
                silent = Uncounted(broker);
            }
            finally
            {
                await crowd.EndAsync();
            }

            await Until.TrueAsync(() => Task.FromResult(broker.Broker.ActiveConnections <= others), "the end of the crowd's connections");
            each = (silent - Math.Max(before, Uncounted(broker))) / Size;
        }

        Assert.True(each <= SlackBytes, $"{what}: each connection keeps {each} bytes that are not counted.");
    }

    /// <summary>Begins to send bytes on each connection. The broker may stop reading them, or close the connection.</summary>
    public Task SendAsync(Func<int, byte[]> bytesOf)
    {
        _sending.AddRange(_sockets.Select(async (socket, number) =>
        {
            try
            {
                await socket.SendAsync(bytesOf(number));
            }
            catch (SocketException e) when (e.SocketErrorCode is SocketError.ConnectionReset or SocketError.ConnectionAborted or SocketError.Shutdown or SocketError.OperationAborted)
            {
                // A closed connection keeps nothing.
            }
        }));
        return Task.CompletedTask;
    }

    /// <summary>Reads so many answers on each connection, and drops them.</summary>
    public Task ReadAsync(int answers)
    {
        // One buffer for all, because each socket keeps the buffer of its last receive.
        var dropped = new byte[16 << 10];
        return Task.WhenAll(_sockets.Select(async socket =>
        {
            await using var stream = new NetworkStream(socket);
            var size = new byte[sizeof(int)];
            for (var i = 0; i < answers; i++)
            {
                await stream.ReadExactlyAsync(size);
                for (var left = BinaryPrimitives.ReadInt32BigEndian(size); left > 0; left -= dropped.Length)
                {
                    await stream.ReadExactlyAsync(dropped.AsMemory(0, Math.Min(left, dropped.Length)));
                }
            }
        })).WaitAsync(TimeSpan.FromMinutes(1));
    }

    // A broker that works allocates. If it only seems to rest, the test may miss something.
    private static async Task RestAsync(TimeSpan quiet)
    {
        for (var looks = 0; looks < MaxLooks; looks++)
        {
            var before = GC.GetTotalAllocatedBytes(precise: true);
            await Task.Delay(quiet);
            if (GC.GetTotalAllocatedBytes(precise: true) - before < LongestStrings.Text.Length * (1 + (10 * quiet.TotalSeconds)))
            {
                return;
            }
        }
    }

    private static long Uncounted(TestBroker broker)
    {
        broker.Broker.GiveBackMemory();
        GC.Collect();
        var load = broker.Load;
        return GC.GetTotalMemory(forceFullCollection: false) - load.ConnectionMemoryBytes - load.RequestMemoryBytes;
    }

    private async Task ConnectAsync(TestBroker broker, int receiveBytes)
    {
        for (var i = 0; i < Size; i++)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = receiveBytes, NoDelay = true, LingerState = new LingerOption(true, 0) };
            _sockets.Add(socket);
            socket.SetRawSocketOption(Tcp, TcpMaxSegment, BitConverter.GetBytes(500));
            await socket.ConnectAsync(broker.Address);
        }
    }

    private async Task EndAsync()
    {
        _sockets.ForEach(socket => socket.Dispose());
        await Task.WhenAll(_sending);
    }
}
