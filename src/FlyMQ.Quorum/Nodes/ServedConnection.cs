using System.Runtime.CompilerServices;
using FlyMQ.Base.Buffers;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// Answers the requests of a connection whose peer is known. A read is pending while a handler runs, so the peer's
/// end is noticed at once.
/// </summary>
internal sealed class ServedConnection(SocketNodeNetwork network, NodeLink link, NodeDirectory.Caller caller)
    : INodePeer
{
    private readonly CancellationTokenSource _closed = new();

    public int NodeId => caller.NodeId;

    public CancellationToken Closed => _closed.Token;

    /// <summary>Completes when the connection is closed, and its last handler has ended.</summary>
    public async Task RunAsync()
    {
        var answering = ValueTask.CompletedTask;
        try
        {
            while (true)
            {
                var (api, size) = await link.ReadHeadAsync(FrameBuffer.MaxBytes, CancellationToken.None)
                    .ConfigureAwait(false);
                // The peer has its answer, but the write may not have returned yet.
                (var previous, answering) = (answering, ValueTask.CompletedTask);
                await previous.ConfigureAwait(false);
                var request = link.Input.Begin(size);
                await link.FillAsync(request, CancellationToken.None).ConfigureAwait(false);
                if (!network.Directory.Hear(caller))
                {
                    return;
                }

                if (api == NodeApi.Multiplex)
                {
                    link.Input.End();
                    await link.WriteAsync(api, default, CancellationToken.None).ConfigureAwait(false);
                    await new ServedCalls(network, link, caller).RunAsync().ConfigureAwait(false);
                    return;
                }

                answering = AnswerAsync(api, request);
            }
        }
        catch (Exception error) when (NodeLink.IsFailure(error))
        {
            // That is how every connection ends. The sender reports it if it matters.
        }
        finally
        {
            link.Close();
            await _closed.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await answering.ConfigureAwait(false);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder))]
    private async ValueTask AnswerAsync(NodeApi api, ReadOnlyMemory<byte> request)
    {
        var isHandled = false;
        try
        {
            var handler = network.HandlerOf(api);
            link.Output.Begin(NodeLink.HeadBytes);
            await (handler?.Invoke(this, request, link.Output) ?? ValueTask.CompletedTask).ConfigureAwait(false);
            isHandled = true;
            link.Input.End();
            await link.WriteOutputAsync(
                    handler is null ? NodeLink.NotServed : api,
                    rest: default,
                    CancellationToken.None
                )
                .ConfigureAwait(false);
        }
        catch (Exception error)
        {
            if (!isHandled && error is not OperationCanceledException && !network.Stopped.IsCancellationRequested)
            {
                network.Events.HandlerFailed(api, NodeId, error);
            }

            link.Close();
        }
    }
}
