namespace FlyMQ.Broker.Network;

/// <summary>
/// Lets large requests be worked on one after the other. Turns go alternately to the smallest request and to the one that has waited longest: a client that asks for some thousand names does
/// not wait behind all who ask for a million, and these have their turn however many small requests come. Safe to call from any thread.
/// </summary>
internal sealed class Turns
{
    private readonly Lock _lock = new();
    // In the order of their arrival.
    private readonly List<Waiting> _waiting = [];
    private bool _isTaken;
    private bool _isOldestNext;

    /// <summary>Waits for the turn of a request of so many bytes. Dispose the result to let the next one begin.</summary>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    public async ValueTask<Turn> TakeAsync(long bytes, CancellationToken cancellation) =>
        await TryTakeAsync(bytes, cancellation).ConfigureAwait(false) ?? throw new OperationCanceledException(cancellation);

    /// <inheritdoc cref="TakeAsync" path="/summary"/>
    /// <returns>Null when the wait was cancelled.</returns>
    public async ValueTask<Turn?> TryTakeAsync(long bytes, CancellationToken cancellation)
    {
        TaskCompletionSource granted;
        lock (_lock)
        {
            if (!_isTaken)
            {
                _isTaken = true;
                return new Turn(this);
            }

            if (cancellation.IsCancellationRequested)
            {
                return null;
            }

            granted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Add(new Waiting(bytes, granted));
        }

        // A client that has gone leaves its place in the queue, where it is passed over.
        using var gone = cancellation.UnsafeRegister(static state => ((TaskCompletionSource)state!).TrySetCanceled(), granted);
        await granted.Task.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return granted.Task.IsCanceled ? null : new Turn(this);
    }

    private void Next()
    {
        lock (_lock)
        {
            while (true)
            {
                // Those that had their turn, and those whose client has gone.
                _waiting.RemoveAll(static w => w.Granted.Task.IsCompleted);
                if (_waiting.Count == 0)
                {
                    _isTaken = false;
                    return;
                }

                var next = _isOldestNext ? _waiting[0] : _waiting.MinBy(static w => w.Bytes);
                if (next.Granted.TrySetResult())
                {
                    _isOldestNext = !_isOldestNext;
                    return;
                }
            }
        }
    }

    private readonly record struct Waiting(long Bytes, TaskCompletionSource Granted);

    internal readonly struct Turn(Turns turns) : IDisposable
    {
        public void Dispose() => turns.Next();
    }
}
