using System.Net.Sockets;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Limits the memory that the system keeps for the sockets of all clients. That memory is not in the process, but a container is charged for it and cannot reclaim it
/// (docs/decisions/0035). Safe to use from any thread.
/// </summary>
/// <param name="memoryBytes">The memory that the process may have.</param>
/// <param name="sendsFiles">False if no page may be pinned.</param>
public sealed class SocketMemory(long memoryBytes, bool sendsFiles = true)
{
    /// <summary>The memory that one piece of a file pins while a socket has it. The system caches a file in groups of pages of up to 2 MiB, and a piece may touch two groups.</summary>
    private const int PinnedByPiece = 4 << 20;

    /// <summary>A smaller broker has no memory to spare, and always copies.</summary>
    private const long NeverPinned = 1L << 30;

    /// <summary>The system sizes the buffers of a socket with this share. By default it allows as many unsent bytes, and up to eight times as many received ones.</summary>
    private const int UnlimitedShare = 4 << 20;

    /// <summary>A socket begins with this receive buffer. A smaller one would lose packets that the client may already send.</summary>
    private const int MinReceiveBytes = 128 << 10;

    private const int MinUnsentBytes = 16 << 10;

    private readonly long _maxPieces = sendsFiles ? Math.Max(0, memoryBytes - NeverPinned) / 4 / PinnedByPiece : 0;
    private long _pieces;

    public bool HasRoomForPiece => Volatile.Read(ref _pieces) < _maxPieces;

    /// <summary>Limits the buffers of a new connection's socket. Dispose the result when the connection has ended.</summary>
    /// <param name="socket">The client's.</param>
    /// <param name="connections">The open connections, including this one.</param>
    /// <remarks>The n-th connection gets the n-th part of a 32nd of the memory, and keeps it. So the sum grows only with the logarithm of their number, apart from the minimum of each.</remarks>
    public SendQueue Open(Socket socket, int connections)
    {
        var share = memoryBytes / 32 / connections;
        if (share < UnlimitedShare)
        {
            Peers.LimitBuffers(socket, unsentBytes: (int)Math.Max(share, MinUnsentBytes), receiveBytes: (int)Math.Max(share, MinReceiveBytes));
        }

        return new SendQueue(socket, this);
    }

    /// <summary>Counts a piece of a file that is about to be sent.</summary>
    /// <returns>False if the piece has to be copied.</returns>
    public bool TryTakePiece()
    {
        if (Interlocked.Increment(ref _pieces) <= _maxPieces)
        {
            return true;
        }

        GiveBackPieces(1);
        return false;
    }

    public void GiveBackPieces(int count) => Interlocked.Add(ref _pieces, -count);
}
