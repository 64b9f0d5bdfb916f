using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Observability.Health;

/// <summary>One request on one connection, on a thread of its own, within a bounded time and memory. The socket never blocks. The thread waits only in <see cref="WaitFor"/>, which has a deadline.</summary>
internal sealed class HealthConnection(Socket socket, HealthSources sources, int timeoutMs, TimeProvider time)
{
    public const int MaxBytes = 8192;

    private const int MaxIgnoredBytes = 128 * 1024;

    /// <summary>The time that each client has for its request, however many others come meanwhile.</summary>
    private static readonly TimeSpan TimeToAsk = TimeSpan.FromMilliseconds(5);

    /// <summary>The time without a byte after which a client in the backlog has had its time. The kernel counts it in steps of up to 10 ms.</summary>
    private const int SilentInBacklogMs = 15;

    private readonly long _beganAt = Stopwatch.GetTimestamp();
    private volatile bool _isBusy;
    private volatile bool _isAnswered;
    private volatile bool _readsSlowly;
    private volatile bool _isGivenUp;

    /// <summary>
    /// The connection waits for its client, to ask, to read or to close, and the client has had time to ask. From a whole request until the socket takes no more of its answer, the
    /// client waits for the broker.
    /// </summary>
    public bool WaitsForClient => !_isGivenUp && (_readsSlowly || ((_isAnswered || Stopwatch.GetElapsedTime(_beganAt) >= TimeToAsk) && !HasUnread && !_isBusy));

    /// <summary>
    /// True if the client has not finished its request, although it has had time in the backlog. Asked before the connection is served. Otherwise each of hundreds of such clients would get its
    /// time again, while a prober waits behind them.
    /// </summary>
    public bool HasMissedItsTime()
    {
        try
        {
            socket.Blocking = false;
            Span<byte> bytes = stackalloc byte[MaxBytes];
            return Platform.Sockets.SilentMs(socket) >= SilentInBacklogMs && (socket.Available == 0 || HttpHead.EndOf(bytes[..socket.Receive(bytes, SocketFlags.Peek)]) <= 0);
        }
        catch (SocketException)
        {
            // The client has gone, or has sent nothing that can be read.
            return true;
        }
    }

    /// <summary>Ends the wait for the client. Called by another thread.</summary>
    public void GiveUp()
    {
        _isGivenUp = true;
        try
        {
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // It has ended by itself.
        }
    }

    public void Serve()
    {
        try
        {
            socket.NoDelay = true;
            socket.Blocking = false;
            var (answer, withBody, hasMore) = Receive();
            if (answer is not null && TrySend(answer.ToBytes(withBody, time.GetUtcNow())))
            {
                _isAnswered = true;
                Linger(hasMore);
            }
        }
        catch (SocketException)
        {
            // The prober has disconnected. It will ask again.
        }
    }

    private (HttpAnswer? Answer, bool WithBody, bool HasMore) Receive()
    {
        var buffer = new byte[MaxBytes];
        var length = 0;
        while (true)
        {
            if (Read(buffer.AsSpan(length)) is not { } read)
            {
                return (HttpAnswer.Text(408, "the request took too long"), true, true);
            }

            if (read == 0)
            {
                // Closed without a word, as a look whether the port is open does, needs no answer.
                return (length == 0 ? null : HttpAnswer.Text(400, "the request is not whole"), true, false);
            }

            length += read;
            if (HttpHead.EndOf(buffer.AsSpan(0, length)) is > 0 and var end)
            {
                return HttpHead.Parse(buffer.AsSpan(0, end)) is { } head
                    ? (HealthRoutes.Answer(head, sources, IsFromHere), head.Method != "HEAD", length > end)
                    : (HttpAnswer.Text(400, "the request is malformed"), true, true);
            }

            if (length == buffer.Length)
            {
                return (HttpAnswer.Text(400, "the request is too large"), true, true);
            }
        }
    }

    // Null when the time is over. A socket can seem readable and have no byte, for example after an urgent one.
    private int? Read(Span<byte> buffer)
    {
        while (true)
        {
            _isBusy = false;
            if (!WaitFor(SelectMode.SelectRead, _beganAt))
            {
                return null;
            }

            // Before the bytes leave the socket, and WaitsForClient looks in the other order. Otherwise a prober could be given up while its request is read.
            _isBusy = true;
            var read = socket.Receive(buffer, SocketFlags.None, out var error);
            if (!HasToWait(error))
            {
                return read;
            }
        }
    }

    // False when the time is over. Sending has its own timeout, because reading may have used up the first one.
    private bool TrySend(ReadOnlySpan<byte> bytes)
    {
        var beganAt = Stopwatch.GetTimestamp();
        while (bytes.Length > 0)
        {
            bytes = bytes[socket.Send(bytes, SocketFlags.None, out var error)..];
            if (HasToWait(error))
            {
                _readsSlowly = true;
                if (!WaitFor(SelectMode.SelectWrite, beganAt))
                {
                    return false;
                }
            }
        }

        return true;
    }

    // Closing over bytes that were not read resets the connection, and the answer would be lost with it.
    private void Linger(bool hasMore)
    {
        socket.Shutdown(SocketShutdown.Send);
        Span<byte> ignored = stackalloc byte[1024];
        for (var read = 0; hasMore && read < MaxIgnoredBytes; )
        {
            if (Read(ignored) is not (> 0 and var more))
            {
                return;
            }

            read += more;
        }
    }

    private bool IsFromHere => socket.RemoteEndPoint is IPEndPoint { Address: var address }
        && IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    // On a busy machine the thread of a connection may begin after the request has come.
    private bool HasUnread
    {
        get
        {
            try
            {
                return socket.Available > 0;
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException)
            {
                // It ends already.
                return false;
            }
        }
    }

    private bool WaitFor(SelectMode mode, long since) =>
        timeoutMs - (int)Stopwatch.GetElapsedTime(since).TotalMilliseconds is > 0 and var leftMs && socket.Poll(TimeSpan.FromMilliseconds(leftMs), mode);

    private static bool HasToWait(SocketError error) => error switch
    {
        SocketError.Success => false,
        SocketError.WouldBlock => true,
        _ => throw new SocketException((int)error),
    };
}
