using FlyMQ.Broker;

namespace FlyMQ.ShareGroups.Reports;

/// <summary>Reads the share groups that this node coordinates, for the admin API.</summary>
public sealed class QueueReporter(AdminBackend backend, ShareServices sharing)
{
    /// <summary>A share group's positions. Null if this node is not its coordinator, or there is no such group.</summary>
    public Task<List<QueuePlace>?> PlacesAsync(string group, CancellationToken cancellation) =>
        backend.ReadAsync(
            group,
            (shard, _) =>
                shard.Shares.Find(group) is { } found
                    ? QueueReadings.PlacesOf(found, sharing.Parts.Metadata.Image)
                    : null,
            cancellation
        );

    /// <summary>A share group's stored records. Null as for <see cref="PlacesAsync"/>.</summary>
    public async Task<QueueReport?> StoredAsync(string group, QueueQuestion question, CancellationToken cancellation)
    {
        var stored = await backend
            .ReadAsync(
                group,
                (shard, _) =>
                    shard.Shares.Find(group) is { } found
                        ? QueueReadings.StatesOf(found, question, sharing.Parts.Metadata.Image)
                        : null,
                cancellation
            )
            // The shard is not to wait for the counting.
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        return stored is null
            ? null
            : QueueReadings.OfStored(stored, question, sharing.Parts.RulesOf(group), sharing.Parts.Time.GetUtcNow());
    }
}
