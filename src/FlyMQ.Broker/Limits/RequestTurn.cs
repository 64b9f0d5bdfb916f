using System.Net;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// The turn of one request, which other clients' requests wait for. A request keeps its objects while its handler waits. So it gives up its turn only when a budget has counted them, or when it is done.
/// Safe to call from any thread.
/// </summary>
/// <param name="turn">Disposing it lets the next request begin. It may be disposed twice.</param>
/// <param name="waitingHandlers">Counts the objects. Null if the handler counts them itself.</param>
/// <param name="client">The requests of one address leave room in that budget for others.</param>
public sealed class RequestTurn(IDisposable turn, MemoryBudget? waitingHandlers, IPAddress? client = null) : IDisposable
{
    private readonly Lock _lock = new();
    private MemoryBudget.Share? _counted;
    private bool _hasEnded;

    /// <summary>The request's line must not stand still. So its handler starts only if its objects can be counted.</summary>
    public bool NeedsRoom { get; init; }

    /// <summary>Objects that take up to this many bytes need no room in the budget.</summary>
    public int FreeBytes { get; init; }

    /// <summary>The budget that counts the objects. Null if the handler counts them itself.</summary>
    public MemoryBudget? WaitingHandlers => waitingHandlers;

    /// <summary>The request was turned away in another line, and is decoded for the second time.</summary>
    public bool IsSecond { get; init; }

    /// <summary><see cref="TryAdmit"/> has failed.</summary>
    public bool IsTurnedAway { get; private set; }

    /// <summary>Called when the request is decoded.</summary>
    /// <returns>False when its handler must not start.</returns>
    public bool TryAdmit(long memoryBytes)
    {
        lock (_lock)
        {
            IsTurnedAway = NeedsRoom && !TryCount(memoryBytes);
            return !IsTurnedAway;
        }
    }

    /// <summary>Gives up the turn if the request's objects can be counted. They stay counted until this is disposed.</summary>
    /// <returns>True when the request has no turn any more.</returns>
    public bool TryEnd(long memoryBytes)
    {
        lock (_lock)
        {
            if (!_hasEnded && TryCount(memoryBytes))
            {
                _hasEnded = true;
                turn.Dispose();
            }

            return _hasEnded;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _hasEnded = true;
            turn.Dispose();
            _counted?.Dispose();
        }
    }

    private bool TryCount(long memoryBytes) => waitingHandlers is null || memoryBytes <= FreeBytes || (_counted ??= waitingHandlers.TryHold(memoryBytes, client)) is not null;
}
