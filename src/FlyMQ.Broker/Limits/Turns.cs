using System.Net;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// Lets requests be worked on one after the other. Turns go alternately to the smallest request and to the one that has waited longest: a client that asks for some thousand names does
/// not wait behind all who ask for a million, and these have their turn however many small requests come. Safe to call from any thread.
/// </summary>
/// <remarks>"Longest" holds within an address, and addresses take turns. So a client waits for few requests of another machine, however many that one has sent.</remarks>
public sealed class Turns
{
    private readonly Lock _lock = new();

    // The same requests in both. Thousands wait when all clients connect at once, so no turn looks at each.
    private readonly SortedSet<Waiting> _byArrival = new(Comparer<Waiting>.Create(static (a, b) => (a.Round, a.Number).CompareTo((b.Round, b.Number))));
    private readonly SortedSet<Waiting> _bySize = new(Comparer<Waiting>.Create(static (a, b) => (a.Bytes, a.Number).CompareTo((b.Bytes, b.Number))));
    private readonly Dictionary<IPAddress, (long LastRound, int Count)> _ofAddress = [];
    private long _arrivals;
    private long _round;
    private bool _isTaken;
    private bool _isOldestNext;

    /// <summary>Waits for the turn of a request of so many bytes. Dispose the result to let the next one begin.</summary>
    /// <exception cref="OperationCanceledException">The wait was cancelled.</exception>
    public async ValueTask<Turn> TakeAsync(long bytes, IPAddress client, CancellationToken cancellation) =>
        await TryTakeAsync(bytes, client, cancellation).ConfigureAwait(false) ?? throw new OperationCanceledException(cancellation);

    /// <inheritdoc cref="TakeAsync" path="/summary"/>
    /// <returns>Null when the wait was cancelled.</returns>
    public async ValueTask<Turn?> TryTakeAsync(long bytes, IPAddress client, CancellationToken cancellation)
    {
        Waiting waiting;
        lock (_lock)
        {
            if (!_isTaken)
            {
                _isTaken = true;
                return new Turn(this);
            }

            // Each address has one request in a round.
            var (lastRound, count) = _ofAddress.GetValueOrDefault(client);
            waiting = new Waiting(bytes, client, Math.Max(_round, lastRound) + 1, _arrivals++);
            _ofAddress[client] = (waiting.Round, count + 1);
            _byArrival.Add(waiting);
            _bySize.Add(waiting);
        }

        using var gone = cancellation.UnsafeRegister(_ => Leave(waiting), null);
        return await waiting.Granted.Task.ConfigureAwait(false) ? new Turn(this) : null;
    }

    private void Leave(Waiting waiting)
    {
        lock (_lock)
        {
            End(waiting, isGranted: false);
        }
    }

    private void Next()
    {
        lock (_lock)
        {
            if ((_isOldestNext ? _byArrival : _bySize).Min is not { } next)
            {
                _isTaken = false;
                return;
            }

            _round = _isOldestNext ? next.Round : _round;
            _isOldestNext = !_isOldestNext;
            End(next, isGranted: true);
        }
    }

    // Under the lock. A request that has its turn keeps it, even if its client goes at the same moment.
    private void End(Waiting waiting, bool isGranted)
    {
        if (!_byArrival.Remove(waiting))
        {
            return;
        }

        _bySize.Remove(waiting);
        _ofAddress.Remove(waiting.Client, out var ofAddress);
        if (ofAddress.Count > 1)
        {
            _ofAddress.Add(waiting.Client, ofAddress with { Count = ofAddress.Count - 1 });
        }

        waiting.Granted.SetResult(isGranted);
    }

    private sealed record Waiting(long Bytes, IPAddress Client, long Round, long Number)
    {
        public TaskCompletionSource<bool> Granted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    /// <summary>Disposing it twice is harmless.</summary>
    public sealed class Turn(Turns turns) : IDisposable
    {
        private Turns? _turns = turns;

        public void Dispose() => Interlocked.Exchange(ref _turns, null)?.Next();
    }
}
