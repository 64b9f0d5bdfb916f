using System.Collections.Concurrent;
using FlyMQ.Base.Buffers;

namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// The callee's end of a multiplexed connection. Handlers run side by side, and each answers when it has ended.
/// </summary>
internal sealed class ServedCalls(SocketNodeNetwork network, NodeLink link, NodeDirectory.Caller caller)
{
    private readonly MultiplexedLink _frames = new(link);
    private readonly ConcurrentDictionary<long, Call> _running = new();
    private int _count;

    /// <summary>Completes when the connection is closed, and its last handler has ended.</summary>
    public async Task RunAsync()
    {
        // The caller reports the end if it matters.
        _ = await _frames.RunAsync(Receive).ConfigureAwait(false);
        await Task.WhenAll(_running.Values.Select(call => call.CancelAsync())).ConfigureAwait(false);
    }

    private void Receive(CallFrame frame)
    {
        if (!network.Directory.Hear(caller))
        {
            throw new IOException($"another process speaks for node {caller.NodeId}");
        }

        if (frame.Api == NodeApi.Multiplex)
        {
            _frames.Send(frame);
            _ = _running.GetValueOrDefault(frame.Call)?.CancelAsync();
            return;
        }

        var call = new Call(caller.NodeId);
        if (Interlocked.Increment(ref _count) > MultiplexedLink.MaxCalls || !_running.TryAdd(frame.Call, call))
        {
            throw new IOException($"node {caller.NodeId} has too many calls, or two with one number");
        }

        call.Ended = AnswerAsync(frame, call);
    }

    private async Task AnswerAsync(CallFrame request, Call call)
    {
        var answer = new CallFrame(NodeLink.NotServed, request.Call, default);
        try
        {
            if (network.HandlerOf(request.Api) is { } handler)
            {
                var output = new FrameBuffer();
                await handler(call, request.Message, output).ConfigureAwait(false);
                ArgumentOutOfRangeException.ThrowIfGreaterThan(output.Written.Length, CallFrame.MaxMessageBytes);
                answer = request with { Message = output.Written };
            }
        }
        catch (Exception error)
        {
            answer = answer with { Api = CallFrame.Failed };
            if (error is not OperationCanceledException && !network.Stopped.IsCancellationRequested)
            {
                network.Events.CallFailed(request.Api, caller.NodeId, error);
            }
        }

        // The caller may use the call's place as soon as it has the answer.
        _running.TryRemove(request.Call, out _);
        Interlocked.Decrement(ref _count);
        _frames.Send(answer);
    }

    private sealed class Call(int nodeId) : INodePeer
    {
        private readonly CancellationTokenSource _cancelled = new();

        public int NodeId => nodeId;

        public CancellationToken Closed => _cancelled.Token;

        public Task Ended { get; set; } = Task.CompletedTask;

        /// <summary>Completes when the handler has ended.</summary>
        public async Task CancelAsync()
        {
            await _cancelled.CancelAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Ended.ConfigureAwait(false);
        }
    }
}
