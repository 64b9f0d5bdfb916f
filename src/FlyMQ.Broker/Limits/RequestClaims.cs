using FlyMQ.Protocol;

namespace FlyMQ.Broker.Limits;

/// <summary>Claims the memory that decoding and handling a request may take. Safe to call from any thread.</summary>
public sealed class RequestClaims(MemoryGuard guard, WorkLimits limits)
{
    /// <param name="api">The request's API.</param>
    /// <param name="requestBytes">The request's size.</param>
    /// <param name="waited">The time since the request arrived.</param>
    /// <param name="abandoned">Nobody needs the request any more.</param>
    /// <exception cref="NoMemoryException">The bytes did not fit in time.</exception>
    public async ValueTask<IDisposable> ClaimAsync(ApiKey api, long requestBytes, TimeSpan waited, CancellationToken abandoned)
    {
        var bytes = (requestBytes > BlockPool.BlockBytes ? MostBytesOfObjects(api, requestBytes) : 0) + (ListsMuch(api) ? limits.ListingBytes : 0);
        return bytes == 0 && ListsForEveryClient(api)
            ? await guard.ClaimOrGoOnAsync(limits.ListingBytes / 2, waited, abandoned).ConfigureAwait(false)
            : await guard.ClaimAsync(bytes, waited, abandoned, isQuick: requestBytes is > BlockPool.BlockBytes and <= RequestTurns.QuickBytes).ConfigureAwait(false);
    }

    /// <summary>Whether a small request can have an answer whose objects take tens of MiB. Those of Metadata take little beside the partitions themselves.</summary>
    private static bool ListsMuch(ApiKey api) => api != ApiKey.Metadata && RequestTurns.IsListing(api);

    /// <summary>Whether ordinary clients or their monitoring need the answer. Low memory only slows its handler down. Encoding a large answer needs a claim of its own, which can fail.</summary>
    private static bool ListsForEveryClient(ApiKey api) => api is ApiKey.Metadata or ApiKey.OffsetFetch or ApiKey.DescribeGroups or ApiKey.ListGroups;

    /// <summary>Whether the handler copies the request's names into audit events, even those that name nothing.</summary>
    private static bool CopiesNames(ApiKey api) => api is ApiKey.AlterConfigs or ApiKey.IncrementalAlterConfigs or ApiKey.AlterClientQuotas or ApiKey.AlterUserScramCredentials;

    // Each byte may become a character or an element.
    private long MostBytesOfObjects(ApiKey api, long requestBytes) =>
        (sizeof(char) * requestBytes * (CopiesNames(api) ? 2 : 1)) + (Math.Min(requestBytes, limits.RequestElements) * WorkLimits.ElementBytes);
}
