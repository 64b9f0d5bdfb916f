using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace FlyMQ.Compatibility.Wire;

/// <summary>A plain socket to the broker that sends and receives size-prefixed frames; it knows nothing of their content.</summary>
internal sealed class RawConnection : IDisposable
{
    /// <summary>A broker that hangs fails the test that waits for it, and not the whole run.</summary>
    private static readonly TimeSpan LongestWait = TimeSpan.FromMinutes(10);

    private readonly NetworkStream _stream;

    private RawConnection(Socket connected) => _stream = new NetworkStream(connected, ownsSocket: true);

    public static Task<RawConnection> OpenAsync(int port, CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        var socket = NewSocket();
        socket.Connect(IPAddress.Loopback, port);
        return Task.FromResult(new RawConnection(socket));
    }

    /// <param name="from">The client's address.</param>
    public static async Task<RawConnection> OpenAsync(int port, IPAddress from, CancellationToken cancel)
    {
        var socket = NewSocket();
        socket.Bind(new IPEndPoint(from, 0));
        await socket.ConnectAsync(IPAddress.Loopback, port, cancel);
        return new RawConnection(socket);
    }

    /// <summary>Sends bytes as they are, the size prefix included.</summary>
    public ValueTask SendAsync(ReadOnlyMemory<byte> frame, CancellationToken cancel) => InTimeAsync(_stream.WriteAsync(frame, cancel), cancel);

    /// <summary>The next frame without its size prefix.</summary>
    /// <exception cref="EndOfStreamException">The broker closed the connection.</exception>
    public async Task<byte[]> ReceiveAsync(CancellationToken cancel)
    {
        var prefix = new byte[4];
        await InTimeAsync(_stream.ReadExactlyAsync(prefix, cancel), cancel);
        var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(prefix)];
        await InTimeAsync(_stream.ReadExactlyAsync(frame, cancel), cancel);
        return frame;
    }

    /// <summary>Reads until the broker closes the connection or sends nothing for <paramref name="quiet"/>.</summary>
    public async Task<bool> DrainAsync(TimeSpan quiet, CancellationToken cancel)
    {
        var buffer = new byte[4096];
        try
        {
            while (true)
            {
                using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
                limit.CancelAfter(quiet);
                if (await _stream.ReadAsync(buffer, limit.Token) == 0)
                {
                    return true;
                }
            }
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return false;
        }
        catch (IOException)
        {
            return true;
        }
    }

    public void Dispose() => _stream.Dispose();

    private static ValueTask InTimeAsync(ValueTask transfer, CancellationToken cancel) => transfer.IsCompleted ? transfer : new(transfer.AsTask().WaitAsync(LongestWait, cancel));

    private static Socket NewSocket() => new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
}
