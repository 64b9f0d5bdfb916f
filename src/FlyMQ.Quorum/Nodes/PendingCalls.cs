namespace FlyMQ.Quorum.Nodes;

/// <summary>
/// The caller's end of a multiplexed connection: it gives each answer to the call that waits for it. Safe to call from
/// any thread.
/// </summary>
internal sealed class PendingCalls(NodeLink link, string address, TimeProvider time)
{
    /// <summary>The callee confirms a cancellation at once. A connection that stays silent this long is dead.</summary>
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(2);

    private readonly MultiplexedLink _frames = new(link);
    private readonly Lock _lock = new();

    // A cancelled call stays until it is answered, because it keeps its place at the callee for as long.
    private readonly Dictionary<long, TaskCompletionSource<CallFrame?>> _waiting = [];
    private long _lastCall;
    private volatile Exception? _end;

    public string Address => address;

    public bool HasEnded => _end is not null;

    /// <summary>Completes when the connection has ended. Its calls fail then.</summary>
    public async Task RunAsync()
    {
        var end = await _frames.RunAsync(Receive).ConfigureAwait(false);
        lock (_lock)
        {
            _end = end;
            foreach (var answer in _waiting.Values)
            {
                answer.SetResult(null);
            }

            _waiting.Clear();
        }
    }

    /// <inheritdoc cref="IMultiplexedConnection.AskAsync"/>
    public async Task<ReadOnlyMemory<byte>> AskAsync(
        NodeApi api,
        ReadOnlyMemory<byte> request,
        CancellationToken cancellation
    )
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(request.Length, CallFrame.MaxMessageBytes, nameof(request));
        var (call, answered) = Begin();
        _frames.Send(new CallFrame(api, call, request));
        try
        {
            return await answered.WaitAsync(cancellation).ConfigureAwait(false) switch
            {
                null => throw Ended(),
                { Api: NodeLink.NotServed } => throw new IOException($"{address} does not serve {api} yet"),
                { Api: CallFrame.Failed } => throw new IOException($"{address} could not answer {api}"),
                { Message: var message } => message,
            };
        }
        catch (OperationCanceledException)
        {
            _ = CancelAsync(call);
            throw;
        }
    }

    /// <summary>Calls that wait fail now.</summary>
    public void Close() => link.Close();

    private (long Call, Task<CallFrame?> Answered) Begin()
    {
        // One caller's next steps must not hold up the answers of the others.
        var answer = new TaskCompletionSource<CallFrame?>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (HasEnded || _waiting.Count >= MultiplexedLink.MaxCalls)
            {
                throw HasEnded ? Ended() : new IOException($"{_waiting.Count} calls wait for {address} already");
            }

            _waiting.Add(++_lastCall, answer);
            return (_lastCall, answer.Task);
        }
    }

    private void Receive(CallFrame frame)
    {
        lock (_lock)
        {
            if (frame.Api != NodeApi.Multiplex && _waiting.Remove(frame.Call, out var answer))
            {
                answer.SetResult(frame);
            }
        }
    }

    // After a cut, TCP may pause for minutes before it repeats a packet. A new connection works at once.
    private async Task CancelAsync(long call)
    {
        var heard = link.BytesRead;
        _frames.Send(new CallFrame(NodeApi.Multiplex, call, default));
        await Task.Delay(Silence, time).ConfigureAwait(false);
        if (link.BytesRead == heard)
        {
            link.Close();
        }
    }

    private IOException Ended() => new($"{address}: {_end!.GetBaseException().Message}", _end);
}
