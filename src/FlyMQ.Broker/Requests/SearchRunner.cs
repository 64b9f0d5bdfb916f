using FlyMQ.Broker.Limits;
using FlyMQ.Storage;

namespace FlyMQ.Broker.Requests;

/// <summary>
/// Runs the searches by time of one request, one after the other. A search reads files and decompresses a batch, so it counts as <see cref="HeavyWork"/>.
/// Dispose the runner after the last search.
/// </summary>
/// <remarks>
/// A search first claims the memory for an ordinary batch. If its batch needs more, it begins again with twice as much. No fixed claim would do, because a larger broker may have stored the batch.
/// <para>
/// A large request may have a <see cref="RequestTurn"/>, which makes other requests wait. Normally it gives up the turn before it searches. That fails when the memory for waiting requests is full.
/// The request must then finish quickly: it searches only if it need not wait, and only for five seconds.
/// </para>
/// </remarks>
internal sealed class SearchRunner(HeavyWork heavy, RequestContext context) : IDisposable
{
    private const long OrdinaryBytes = 16 << 20;

    private static readonly TimeSpan MaxTimeInTurn = TimeSpan.FromSeconds(5);

    private readonly long _began = context.Clock.GetTimestamp();
    private KeptPlace? _place;
    private long _placeBytes;
    private bool _hasLogged;

    // A claim of this size has failed, and the request does not wait for it again. At first it is more than any batch needs.
    private long _refusedBytes = 8L << 30;

    /// <param name="search">Is told how much memory it may take.</param>
    /// <returns>False if the broker has no time or no memory for the search.</returns>
    public async ValueTask<bool> TryRunAsync(Action<long> search)
    {
        for (var bytes = OrdinaryBytes; await TryHoldPlaceAsync(bytes).ConfigureAwait(false);)
        {
            await context.Client.Threads.Heavy.EnterAsync();
            try
            {
                search(_placeBytes);
                return true;
            }
            catch (SearchMemoryException)
            {
                bytes = 2 * _placeBytes;
            }
        }

        return false;
    }

    public void Dispose() => _place?.Dispose();

    private async ValueTask<bool> TryHoldPlaceAsync(long bytes)
    {
        if (bytes <= _placeBytes && _place!.TryKeep())
        {
            return true;
        }

        _place?.Dispose();
        // HeavyWork notices a disconnect only while it waits.
        context.Aborted.ThrowIfCancellationRequested();
        if (bytes >= _refusedBytes || await TryTakePlaceAsync(bytes).ConfigureAwait(false) is not { } place)
        {
            return false;
        }

        (_place, _placeBytes) = (new KeptPlace(place, context.Clock), bytes);
        return true;
    }

    private async ValueTask<HeavyWork.Place?> TryTakePlaceAsync(long bytes)
    {
        if (!context.TryEndTurn())
        {
            var mayStart = _place is null || context.Clock.GetElapsedTime(_began) <= MaxTimeInTurn;
            return (mayStart ? heavy.TryToSearch(bytes) : null) ?? Refuse("The request cannot wait, because too many others wait already.");
        }

        try
        {
            return await heavy.WaitToSearchAsync(context.Client.Network, bytes, context.Aborted).ConfigureAwait(false);
        }
        catch (NoMemoryException e)
        {
            _refusedBytes = bytes;
            return Refuse(e.Message);
        }
    }

    // The answer has no field for a message, so the reason is logged. Once is enough for a request, which may name thousands of partitions.
    private HeavyWork.Place? Refuse(string reason)
    {
        if (!_hasLogged)
        {
            _hasLogged = true;
            heavy.Guard.Events.SearchRefused(context.Client.Remote, reason);
        }

        return null;
    }
}
