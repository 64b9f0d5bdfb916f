using FlyMQ.Metadata;
using FlyMQ.Protocol;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Formats;
using FlyMQ.Tiering.Restoring;

namespace FlyMQ.Broker.Tiering;

/// <summary>The cluster from which a running one restores: itself, or another in its bucket. It owns the connection to the store.</summary>
/// <param name="Own">The folder of the running cluster.</param>
/// <param name="Latest">The running cluster's image, or another's newest catalog.</param>
public sealed record RestoreOrigin(IObjectStore Store, Bucket Own, CatalogHistory History, LoadedCatalog Latest)
    : IDisposable
{
    public bool IsOwn => History.Bucket == Own;

    /// <param name="from">The address of another cluster in the bucket; null for this cluster.</param>
    /// <exception cref="RestoreException"/>
    /// <exception cref="ObjectStoreException"/>
    public static async Task<RestoreOrigin> OpenAsync(
        IMetadataQuorum metadata,
        TierSettings settings,
        string? from,
        CancellationToken cancellation
    )
    {
        var store = settings.NewStore?.Invoke()
            ?? throw new RestoreException(
                ErrorCode.InvalidRequest,
                "This node's settings name no bucket (tiering.url)."
            );
        try
        {
            var keys = new ObjectKeys(settings.Prefix, metadata.Image.ClusterId);
            var own = new Bucket(() => store, keys, () => metadata.Image, cancellation);
            var other = from is null
                ? null
                : await RestoreSource.OpenAsync(store, settings.Address, from, cancellation).ConfigureAwait(false);
            if (other is not null && other.Bucket.Keys.Root != keys.Root)
            {
                return new RestoreOrigin(store, own, other.History, other.Newest);
            }

            // Before that level no command can say that it relies on an earlier catalog.
            var history =
                MetadataVersions.Of(metadata.Image) >= MetadataVersions.Backups
                    ? await CatalogHistory.OfOwnAsync(own, () => metadata.Image).ConfigureAwait(false)
                    : new CatalogHistory(own, []);
            return new RestoreOrigin(
                store,
                own,
                history,
                history.Live(metadata.Image, settings.Time.GetUtcNow().ToUnixTimeMilliseconds())
            );
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    public void Dispose() => Store.Dispose();
}
