using System.Net.Sockets;

namespace FlyMQ.Broker.Network;

/// <summary>
/// The answers that the system keeps for one client. A piece that was sent from a file pins the file's pages until the client has taken it. This class counts such pieces in
/// <see cref="SocketMemory"/>. Used by one loop of the connection at a time.
/// </summary>
public sealed class SendQueue(Socket socket, SocketMemory memory) : IDisposable
{
    /// <summary>The end of each counted piece, as a position in all bytes of the connection.</summary>
    private readonly Queue<long> _pieceEnds = new();

    /// <summary>Whether a piece may be sent from its file. <see cref="SendPiece"/> may still find no room.</summary>
    public bool HasRoomForPiece()
    {
        if (!memory.HasRoomForPiece)
        {
            GiveBackTaken();
        }

        return memory.HasRoomForPiece;
    }

    /// <inheritdoc cref="ResponseParts.SendNext"/>
    public (int Sent, bool IsFull) SendPiece(ResponseParts parts)
    {
        if (!memory.TryTakePiece())
        {
            return (0, IsFull: true);
        }

        try
        {
            return parts.SendNext(socket.SafeHandle);
        }
        finally
        {
            var sending = Peers.SendingOf(socket);
            GiveBack(sending);
            // The newest piece stays counted until the next answer. A client on the same machine pins the pages also when its system has taken them.
            _pieceEnds.Enqueue(sending.Written);
        }
    }

    /// <summary>Stops counting the pieces that the client has taken.</summary>
    public void GiveBackTaken()
    {
        if (_pieceEnds.Count > 0)
        {
            GiveBack(Peers.SendingOf(socket));
        }
    }

    public void Dispose()
    {
        memory.GiveBackPieces(_pieceEnds.Count);
        _pieceEnds.Clear();
    }

    private void GiveBack(Peers.Sending sending)
    {
        var before = _pieceEnds.Count;
        while (_pieceEnds.TryPeek(out var end) && (end <= sending.Taken || sending.Taken == sending.Written))
        {
            _pieceEnds.Dequeue();
        }

        memory.GiveBackPieces(before - _pieceEnds.Count);
    }
}
