namespace FlyMQ.Registry.Store;

/// <summary>
/// One request's permission to hold a large body or answer. There are few, so that a thousand connections cannot each
/// hold megabytes. Small requests never wait for one.
/// </summary>
/// <param name="turns">Shared by all requests of the node.</param>
internal sealed class LargeTurn(SemaphoreSlim turns) : IDisposable
{
    public const int AtOnce = 4;

    /// <summary>What a request may hold without a turn.</summary>
    public const int SmallBytes = 32 << 10;

    private bool _isTaken;

    /// <summary>Call it before the memory is taken. The request keeps its turn until it ends.</summary>
    public async ValueTask TakeIfLargeAsync(long bytes, CancellationToken cancellation)
    {
        if (bytes > SmallBytes && !_isTaken)
        {
            await turns.WaitAsync(cancellation).ConfigureAwait(false);
            _isTaken = true;
        }
    }

    public void Dispose()
    {
        if (_isTaken)
        {
            _isTaken = false;
            turns.Release();
        }
    }
}
