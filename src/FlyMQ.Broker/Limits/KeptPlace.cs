namespace FlyMQ.Broker.Limits;

/// <summary>
/// The place that a request has among the <see cref="HeavyWork"/>, kept for a slice of time. Each new place costs a wait for one piece of every other client's work, and that may take a second. So a
/// request with hundreds of quick partitions must not ask for each. Dispose it before any other wait. Used by one thread at a time.
/// </summary>
internal sealed class KeptPlace(HeavyWork.Place place, TimeProvider time) : IDisposable
{
    private static readonly TimeSpan Slice = TimeSpan.FromMilliseconds(50);

    private readonly long _since = time.GetTimestamp();
    private bool _isGivenBack;

    /// <summary>Gives the place back if its time is over.</summary>
    /// <returns>True if the request may use it for one more piece of work.</returns>
    public bool TryKeep()
    {
        if (time.GetElapsedTime(_since) >= Slice)
        {
            Dispose();
        }

        return !_isGivenBack;
    }

    public void Dispose()
    {
        if (!_isGivenBack)
        {
            _isGivenBack = true;
            place.Dispose();
        }
    }
}
