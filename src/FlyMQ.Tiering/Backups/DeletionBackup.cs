using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Records;
using FlyMQ.Tiering.Mending;

namespace FlyMQ.Tiering.Backups;

/// <summary>The backup that comes before a deletion of tiered records, so that the deletion can be undone. Any thread.</summary>
public sealed class DeletionBackup(NodeTiers tiers)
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
    public Task<Dictionary<Guid, string>> OfTopicsAsync(
        IEnumerable<Guid> topicIds,
        int timeoutMs,
        CancellationToken cancellation
    ) =>
        OfTopicsAsync(
            new Backup(tiers) { Earlier = EarlierUploads.Mended },
            topicIds,
            WaitMsOf(timeoutMs),
            cancellation
        );

    /// <summary>
    /// The same, and then a second backup during which the topics take no records. They stay closed unless it fails. So
    /// producers notice neither a large backlog nor the usual reasons of a refusal.
    /// </summary>
    public async Task<Dictionary<Guid, string>> OfClosedTopicsAsync(
        IReadOnlyList<Guid> topicIds,
        int timeoutMs,
        CancellationToken cancellation
    )
    {
        var (waitMs, beganMs) = (WaitMsOf(timeoutMs), _parts.MonotonicMs());
        var refusals = await OfTopicsAsync(topicIds, timeoutMs, cancellation).ConfigureAwait(false);
        List<Guid> due = [.. topicIds.Where(id => IsDue(id) && !refusals.ContainsKey(id))];
        if (due.Count == 0)
        {
            return refusals;
        }

        if (
            !(
                await _parts
                    .ProposeAsync(new CloseTopics(_parts.NewId(), [.. due], IsClosed: true))
                    .ConfigureAwait(false)
            ).IsOk
        )
        {
            due.ForEach(id => refusals[id] = Refusal([BackupProblem.NoQuorum]));
            return refusals;
        }

        var reopened = due;
        try
        {
            var leftMs = Math.Max(waitMs / 4, beganMs + waitMs - _parts.MonotonicMs());
            var late = await OfTopicsAsync(new Backup(tiers), due, leftMs, cancellation).ConfigureAwait(false);
            reopened = [.. late.Keys];
            return refusals.Concat(late).ToDictionary();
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
    public async Task<IReadOnlyDictionary<TopicIdPartition, BackupProblem>> OfRecordsAsync(
        IReadOnlyDictionary<TopicIdPartition, Offset> starts,
        int timeoutMs,
        CancellationToken cancellation
    )
    {
        List<TopicIdPartition> due =
        [
            .. starts.Keys.Where(id => IsDue(id.TopicId) && starts[id] > _parts.Image().PointerOrNull(id)?.Start),
        ];
        var saved = await WholeAmongAsync(due.FindAll(id => IsSaved(id, starts[id])), starts, cancellation)
            .ConfigureAwait(false);
        var backup = new Backup(tiers) { NeededBelow = starts, Earlier = EarlierUploads.Mended };
        return await RunAsync(backup, [.. due.Except(saved)], WaitMsOf(timeoutMs), cancellation).ConfigureAwait(false);
    }

    private async Task<List<TopicIdPartition>> WholeAmongAsync(
        List<TopicIdPartition> saved,
        IReadOnlyDictionary<TopicIdPartition, Offset> starts,
        CancellationToken cancellation
    )
    {
        var check = new LossCheck(tiers) { Below = starts };
        try
        {
            await (saved.Count == 0 ? Task.CompletedTask : check.RunAsync(saved, cancellation)).ConfigureAwait(false);
            return saved.FindAll(id => check.KnownLossOf(id) is null);
        }
        catch (ObjectStoreException e)
        {
            _parts.Events.Failed(TierWork.Check, e);
            return [];
        }
    }

    private async Task<Dictionary<Guid, string>> OfTopicsAsync(
        Backup backup,
        IEnumerable<Guid> topicIds,
        long waitMs,
        CancellationToken cancellation
    )
    {
        var partitions = Backup.PartitionsOf(topicIds.Where(IsDue).Select(id => _parts.Image().TopicOrNull(id)));
        var problems = await RunAsync(backup, partitions, waitMs, cancellation).ConfigureAwait(false);
        return problems
            .GroupBy(each => each.Key.TopicId, each => each.Value)
            .ToDictionary(topic => topic.Key, topic => Refusal(topic));
    }

    // The client should hear the reason before it gives up. One that waits for nothing still needs the backup.
    private long WaitMsOf(int timeoutMs)
    {
        var longestMs = _parts.Options.DeletionWaitMs;
        return timeoutMs > 0 ? Math.Clamp(timeoutMs * 3L / 4, longestMs / 4, longestMs) : longestMs;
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
            || (below <= pointer.End && pointer.Revision <= image.Tiers!.Catalog?.Version)
            || below <= tiers.LogOrNull(id)?.LocalRetention.SavedBelow;
    }

    private async Task<IReadOnlyDictionary<TopicIdPartition, BackupProblem>> RunAsync(
        Backup backup,
        List<TopicIdPartition> partitions,
        long waitMs,
        CancellationToken cancellation
    )
    {
        if (partitions.Count == 0)
        {
            return new Dictionary<TopicIdPartition, BackupProblem>();
        }

        var problems = await backup.RunAsync(partitions, waitMs, cancellation).ConfigureAwait(false);
        if (problems.Count > 0)
        {
            _parts.Events.DeletionRefused(Refusal(problems.Values));
        }

        return problems;
    }
}
