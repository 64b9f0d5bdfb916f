using System.Threading.Channels;
using FlyMQ.Base.Buffers;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// Either end of a connection that carries many calls at once. Any thread may send, and none waits for the socket.
/// </summary>
internal sealed class MultiplexedLink(NodeLink link)
{
    /// <summary>The calls under way on one connection. A call that waits takes about 2 KiB at the callee.</summary>
    public const int MaxCalls = 16_384;

    // A call has two frames if it is cancelled, and the second may outlast it. A sender writes its frame itself if
    // the socket is free.
    private readonly Channel<(NodeApi Api, ReadOnlyMemory<byte> Body)> _outgoing = Channel.CreateBounded<(
        NodeApi,
        ReadOnlyMemory<byte>
    )>(new BoundedChannelOptions(3 * MaxCalls) { SingleReader = true, AllowSynchronousContinuations = true });

    /// <summary>Copies the frame. It is lost if the connection ends.</summary>
    public void Send(CallFrame frame)
    {
        if (!_outgoing.Writer.TryWrite((frame.Api, frame.Encode())))
        {
            link.Close();
        }
    }

    /// <summary>Carries frames until the connection ends, and closes it.</summary>
    /// <param name="received">Runs on the thread that polls the socket. An IOException ends the connection.</param>
    /// <returns>The reason for the end.</returns>
    public async Task<Exception> RunAsync(Action<CallFrame> received)
    {
        var writing = WriteAsync();
        try
        {
            while (true)
            {
                var (api, body) = await link.ReadAsync(FrameBuffer.MaxBytes, CancellationToken.None)
                    .ConfigureAwait(false);
                received(CallFrame.Decode(api, body.Span));
            }
        }
        catch (Exception error) when (NodeLink.IsFailure(error))
        {
            return error;
        }
        finally
        {
            link.Close();
            _outgoing.Writer.Complete();
            await writing.ConfigureAwait(false);
        }
    }

    private async Task WriteAsync()
    {
        try
        {
            await foreach (var (api, body) in _outgoing.Reader.ReadAllAsync().ConfigureAwait(false))
            {
                await link.WriteAsync(api, body, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception error) when (NodeLink.IsFailure(error))
        {
            // The read fails too, and reports the end.
            link.Close();
        }
    }
}
