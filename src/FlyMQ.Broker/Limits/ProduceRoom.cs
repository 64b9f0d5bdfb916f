namespace FlyMQ.Broker.Limits;

/// <summary>The part of <see cref="ProduceMemory"/> that one produce holds. One thread at a time uses it. Disposing it twice is harmless.</summary>
/// <param name="held">Disposing it frees the memory.</param>
/// <param name="tryTakeOther">Takes memory that nobody waits for, or returns null. Null if the produce has such memory from the start.</param>
public sealed class ProduceRoom(IDisposable held, Func<IDisposable?>? tryTakeOther = null) : IDisposable
{
    private IDisposable _held = held;
    private Func<IDisposable?>? _tryTakeOther = tryTakeOther;

    /// <summary>The produce found no memory at once.</summary>
    public bool WasWaitedFor { get; } = tryTakeOther is not null;

    /// <summary>Tells whether produces of several addresses have filled the memory that is waited for, and more of them wait.</summary>
    public Func<bool> IsWanted { get; init; } = static () => false;

    /// <summary>Moves the produce to memory that nobody waits for. Call it before a wait that may be long.</summary>
    /// <returns>False if there is none, so that other produces would have to wait too.</returns>
    public bool TryStepAside()
    {
        if (_tryTakeOther?.Invoke() is { } other)
        {
            _held.Dispose();
            (_held, _tryTakeOther) = (other, null);
        }

        return _tryTakeOther is null;
    }

    public void Dispose()
    {
        _tryTakeOther = null;
        _held.Dispose();
    }
}
