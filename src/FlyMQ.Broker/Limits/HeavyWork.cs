using System.Net;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// Limits how many small requests with long work run at once: reading records that become gigabytes when they are decompressed, searching logs by time, and reading the metrics of
/// clients. <see cref="WorkLimits.HeavyPlaces"/> leaves cores and memory to everybody else, however many clients ask for such work.
/// </summary>
public sealed class HeavyWork(int places)
{
    private readonly SemaphoreSlim _places = new(places);

    // At most so many of one kind have or await a place. So a search waits for one decompression, and not for those of all clients.
    private readonly FairPlaces _searches = new(places), _decompressions = new(places), _metrics = new(places);

    public HeavyWork()
        : this(WorkLimits.Plenty.HeavyPlaces)
    {
    }

    /// <summary>Work gets its place only when the process has memory for it.</summary>
    public MemoryGuard Guard { get; init; } = MemoryGuard.None;

    /// <summary>The memory that the codec of a batch may take.</summary>
    public long OpenedBytes { get; init; }

    /// <summary>Waits for a place to search a log by time. A request with many logs makes it a <see cref="KeptPlace"/>, so that requests take turns.</summary>
    /// <param name="bytes">The memory that the search may take.</param>
    public ValueTask<Place> WaitToSearchAsync(IPAddress client, long bytes, CancellationToken aborted) => EnterAsync(_searches, client, bytes, aborted);

    /// <summary>A place to search a log by time, for a request that must not wait. Null if none is free.</summary>
    public Place? TryToSearch(long bytes)
    {
        if (!_searches.TryTake())
        {
            return null;
        }

        if (_places.Wait(0))
        {
            if (Guard.TryClaim(bytes) is { } claim)
            {
                return new Place(_places, _searches, claim);
            }

            _places.Release();
        }

        _searches.Release();
        return null;
    }

    /// <summary>Waits for a place to read the records of a batch that is compressed far more than ordinary data, or whose codec needs much memory.</summary>
    /// <param name="copiedBytes">The memory that copies of the batch may take, besides that of its codec.</param>
    public ValueTask<Place> WaitToDecompressAsync(IPAddress client, long copiedBytes, CancellationToken aborted) => EnterAsync(_decompressions, client, OpenedBytes + copiedBytes, aborted);

    /// <summary>Waits for a place to read a client's metrics, or to match it against subscriptions. A kilobyte may become half a million metrics. Dispose it after each request.</summary>
    public ValueTask<Place> WaitToReadMetricsAsync(IPAddress client, CancellationToken aborted) => EnterAsync(_metrics, client, claimedBytes: 0, aborted);

    private async ValueTask<Place> EnterAsync(FairPlaces kind, IPAddress client, long claimedBytes, CancellationToken aborted)
    {
        await WaitForPlaceAsync(kind, client, aborted).ConfigureAwait(false);
        MemoryGuard.Claim? claim = null;
        try
        {
            claim = Guard.TryClaim(claimedBytes);
        }
        finally
        {
            if (claim is null)
            {
                // Nobody waits for memory in a place, because smaller work may fit meanwhile.
                _places.Release();
                kind.Release();
            }
        }

        return new Place(_places, kind, claim ?? await WaitForMemoryAndPlaceAsync(kind, client, claimedBytes, aborted).ConfigureAwait(false));
    }

    private async ValueTask<MemoryGuard.Claim> WaitForMemoryAndPlaceAsync(FairPlaces kind, IPAddress client, long claimedBytes, CancellationToken aborted)
    {
        var claim = await Guard.ClaimAsync(claimedBytes, aborted).ConfigureAwait(false);
        try
        {
            await WaitForPlaceAsync(kind, client, aborted).ConfigureAwait(false);
            return claim;
        }
        catch
        {
            claim.Dispose();
            throw;
        }
    }

    private async ValueTask WaitForPlaceAsync(FairPlaces kind, IPAddress client, CancellationToken aborted)
    {
        await kind.WaitAsync(client, aborted).ConfigureAwait(false);
        try
        {
            // A client may push its last metrics and go. They count if nobody has to wait for them.
            if (!_places.Wait(0, CancellationToken.None))
            {
                await _places.WaitAsync(aborted).ConfigureAwait(false);
            }
        }
        catch
        {
            kind.Release();
            throw;
        }
    }

    public readonly struct Place(SemaphoreSlim places, FairPlaces kind, MemoryGuard.Claim claim) : IDisposable
    {
        public void Dispose()
        {
            claim?.Dispose();
            places?.Release();
            kind?.Release();
        }
    }
}
