using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;

namespace FlyMQ.Tiering.Backups;

/// <summary>The backup that comes before a deletion of tiered records, so that the deletion can be undone. Any thread.</summary>
internal sealed class DeletionBackup(NodeTiers tiers)
{
    private readonly TierParts _parts = tiers.Parts;

    /// <summary>Whether deletions in a topic wait for a backup.</summary>
    public static bool IsDue(ClusterImage image, TopicImage? topic, TieringOptions options) =>
        options.TrashMs != 0 && MetadataVersions.Of(image) >= MetadataVersions.Backups && Backup.Covers(topic);

    /// <summary>The error of a deletion whose backup has failed.</summary>
    public static string Refusal(IEnumerable<BackupProblem> problems) =>
        $"Nothing was deleted, because the records could not be uploaded first. {BackupProblem.Describe(problems)} "
        + $"Try again. To delete without the upload, set {TieringConfigs.CopyDisable}=true for the topic.";

    /// <param name="timeoutMs">The client's.</param>
    /// <returns>The topics that must not be deleted, each with its <see cref="Refusal"/>.</returns>
    public async Task<Dictionary<Guid, string>> OfTopicsAsync(
        IEnumerable<Guid> topicIds,
        int timeoutMs,
        CancellationToken cancellation
    )
    {
        var partitions = Backup.PartitionsOf(topicIds.Where(IsDue).Select(id => _parts.Image().TopicOrNull(id)));
        var problems = await RunAsync(new Backup(tiers), partitions, timeoutMs, cancellation).ConfigureAwait(false);
        return problems
            .GroupBy(each => each.Key.TopicId, each => each.Value)
            .ToDictionary(topic => topic.Key, topic => Refusal(topic));
    }

    /// <summary>As <see cref="OfTopicsAsync"/>, but the topics take no records from before the backup, unless it fails.</summary>
    public async Task<Dictionary<Guid, string>> OfClosedTopicsAsync(
        IEnumerable<Guid> topicIds,
        int timeoutMs,
        CancellationToken cancellation
    )
    {
        List<Guid> due = [.. topicIds.Where(IsDue)];
        var reopened = due;
        try
        {
            var closed = await _parts
                .ProposeAsync(new CloseTopics(_parts.NewId(), [.. due], IsClosed: true))
                .ConfigureAwait(false);
            var refusals = closed.IsOk
                ? await OfTopicsAsync(due, timeoutMs, cancellation).ConfigureAwait(false)
                : due.ToDictionary(id => id, _ => Refusal([BackupProblem.NoQuorum]));
            // Without a quorum the client would only wait once more.
            reopened = closed.IsOk ? [.. refusals.Keys] : [];
            return refusals;
        }
        finally
        {
            await ReopenAsync(reopened).ConfigureAwait(false);
        }
    }

    /// <summary>Has topics take records again. If the quorum fails now, their leaders ask for it later.</summary>
    public Task ReopenAsync(IReadOnlyCollection<Guid> topicIds) =>
        topicIds.Count == 0
            ? Task.CompletedTask
            : _parts.ProposeAsync(new CloseTopics(_parts.NewId(), [.. topicIds], IsClosed: false));

    /// <param name="starts">The records below these offsets are to go.</param>
    /// <param name="timeoutMs">The client's.</param>
    /// <returns>The partitions in which nothing must be deleted.</returns>
    public Task<IReadOnlyDictionary<TopicIdPartition, BackupProblem>> OfRecordsAsync(
        IReadOnlyDictionary<TopicIdPartition, Offset> starts,
        int timeoutMs,
        CancellationToken cancellation
    )
    {
        List<TopicIdPartition> unsaved = [.. starts.Keys.Where(id => IsDue(id.TopicId) && !IsSaved(id, starts[id]))];
        return RunAsync(new Backup(tiers) { NeededBelow = starts }, unsaved, timeoutMs, cancellation);
    }

    private bool IsDue(Guid topicId)
    {
        var image = _parts.Image();
        return IsDue(image, image.TopicOrNull(topicId), _parts.Options);
    }

    private bool IsSaved(TopicIdPartition id, Offset below)
    {
        var image = _parts.Image();
        return image.PointerOrNull(id) is not { } pointer
            || below <= pointer.Start
            || (below <= pointer.End && pointer.Revision <= image.Tiers!.Catalog?.Version)
            || below <= tiers.LogOrNull(id)?.LocalRetention.SavedBelow;
    }

    private async Task<IReadOnlyDictionary<TopicIdPartition, BackupProblem>> RunAsync(
        Backup backup,
        List<TopicIdPartition> partitions,
        int timeoutMs,
        CancellationToken cancellation
    )
    {
        if (partitions.Count == 0)
        {
            return new Dictionary<TopicIdPartition, BackupProblem>();
        }

        // The client should hear the reason before it gives up. One that waits for nothing still needs the backup.
        var longestMs = _parts.Options.DeletionWaitMs;
        var waitMs = timeoutMs > 0 ? Math.Clamp(timeoutMs * 3L / 4, longestMs / 4, longestMs) : longestMs;
        var problems = await backup.RunAsync(partitions, waitMs, cancellation).ConfigureAwait(false);
        if (problems.Count > 0)
        {
            _parts.Events.DeletionRefused(Refusal(problems.Values));
        }

        return problems;
    }
}
