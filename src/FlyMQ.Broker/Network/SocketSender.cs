using System.Net.Sockets;
using System.Threading.Tasks.Sources;
using FlyMQ.Broker.Limits;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Sends blocks to a socket, and forgets them afterwards. The socket's own methods keep the buffers of their last send. A silent client would then keep blocks that the
/// <see cref="BlockPool"/> has dropped and no longer counts. Makes one send at a time.
/// </summary>
internal sealed class SocketSender(Socket socket) : SocketAsyncEventArgs(unsafeSuppressExecutionContextFlow: true), IValueTaskSource<bool>
{
    private ManualResetValueTaskSourceCore<bool> _sent;

    /// <summary>Completes when the socket has taken all bytes.</summary>
    /// <returns>False if the send has failed. Nothing more can be sent then.</returns>
    public ValueTask<bool> TrySendAsync(List<ArraySegment<byte>> blocks)
    {
        if (blocks.Count == 1)
        {
            SetBuffer(blocks[0].AsMemory());
        }
        else
        {
            BufferList = blocks;
        }

        _sent.Reset();
        try
        {
            return socket.SendAsync(this) ? new ValueTask<bool>(this, _sent.Version) : ValueTask.FromResult(EndSend());
        }
        catch (ObjectDisposedException)
        {
            EndSend();
            return ValueTask.FromResult(false);
        }
    }

    /// <summary>Makes a send that waits for its client fail, and all later ones. Safe to call from any thread.</summary>
    public void BreakOff()
    {
        try
        {
            socket.Shutdown(SocketShutdown.Send);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended, so the send fails by itself.
        }
    }

    bool IValueTaskSource<bool>.GetResult(short token) => _sent.GetResult(token);

    ValueTaskSourceStatus IValueTaskSource<bool>.GetStatus(short token) => _sent.GetStatus(token);

    void IValueTaskSource<bool>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) => _sent.OnCompleted(continuation, state, token, flags);

    protected override void OnCompleted(SocketAsyncEventArgs e) => _sent.SetResult(EndSend());

    private bool EndSend()
    {
        if (BufferList is null)
        {
            SetBuffer(Memory<byte>.Empty);
        }
        else
        {
            BufferList = null;
        }

        if (SocketError == SocketError.Success)
        {
            return true;
        }

        // Mostly the client is gone. But the system may also lack memory, and then the client must learn that no further answer comes.
        BreakOff();
        return false;
    }
}
