using FlyMQ.Metadata;
using FlyMQ.Records;
using FlyMQ.Replication.Local;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Backups;

namespace FlyMQ.Broker.Tiering;

/// <summary>Gives the handlers that delete their <see cref="DeletionBackup"/>, which a node has only once a topic is tiered.</summary>
public sealed class BackupsBeforeDeletion(
    IMetadataQuorum metadata,
    ILocalPartitions local,
    Func<NodeTiers?> tiers,
    TieringOptions options
)
{
    /// <summary>This node's settings name a bucket.</summary>
    public required bool HasBucket { get; init; }

    /// <summary>Tells the time from which a deleted topic lies in the trash; null without a trash.</summary>
    public required Func<long>? TrashClock { get; init; }

    public bool IsDue(Guid topicId)
    {
        var image = metadata.Image;
        return DeletionBackup.IsDue(image, image.TopicOrNull(topicId), options);
    }

    /// <inheritdoc cref="DeletionBackup.OfTopicsAsync"/>
    /// <param name="closes">The topics are to be deleted, and so take no records meanwhile.</param>
    public async ValueTask<Dictionary<Guid, string>> OfTopicsAsync(
        IReadOnlyList<Guid> topicIds,
        bool closes,
        int timeoutMs,
        CancellationToken cancellation
    )
    {
        if (!topicIds.Any(IsDue))
        {
            return [];
        }

        var backup = new DeletionBackup(await StartedAsync(cancellation).ConfigureAwait(false));
        return await (
            closes
                ? backup.OfClosedTopicsAsync(topicIds, timeoutMs, cancellation)
                : backup.OfTopicsAsync(topicIds, timeoutMs, cancellation)
        ).ConfigureAwait(false);
    }

    /// <inheritdoc cref="DeletionBackup.ReopenAsync"/>
    public Task ReopenAsync(IEnumerable<Guid> topicIds) =>
        tiers() is { } started
            ? new DeletionBackup(started).ReopenAsync([.. topicIds.Where(IsDue)])
            : Task.CompletedTask;

    /// <inheritdoc cref="DeletionBackup.OfRecordsAsync"/>
    public async ValueTask<IReadOnlyDictionary<TopicIdPartition, BackupProblem>> OfRecordsAsync(
        IReadOnlyDictionary<TopicIdPartition, Offset> starts,
        int timeoutMs,
        CancellationToken cancellation
    )
    {
        if (!starts.Keys.Any(id => IsDue(id.TopicId)))
        {
            return new Dictionary<TopicIdPartition, BackupProblem>();
        }

        var backup = new DeletionBackup(await StartedAsync(cancellation).ConfigureAwait(false));
        return await backup.OfRecordsAsync(starts, timeoutMs, cancellation).ConfigureAwait(false);
    }

    /// <summary>Only once the image has a tiered topic. The node follows that image a little later.</summary>
    public async ValueTask<NodeTiers> StartedAsync(CancellationToken cancellation)
    {
        if (tiers() is null)
        {
            await local.WaitForAsync(metadata.Image.Version, cancellation).ConfigureAwait(false);
        }

        return tiers() ?? throw new InvalidOperationException("The node has not started tiered storage.");
    }
}
