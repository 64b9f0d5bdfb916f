using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Configs;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Backups;
using FlyMQ.Tiering.Restoring;

namespace FlyMQ.Admin.Routes;

/// <summary>Backups on request, and before a purge.</summary>
internal static class BackupRoute
{
    /// <summary>The most topics that an answer names as left out.</summary>
    private const int MaxNamed = 1000;

    internal static async Task<BackupResult> BackUpAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        var (partitions, result) = Plan(call);
        if (call.DryRun)
        {
            return result;
        }

        var tiers = await call.Features.Tiering.Backups.StartedAsync(call.Aborted);
        var waitMs = 2 * tiers.Parts.Options.DeletionWaitMs;
        var before = LastCommitOf(call, partitions);
        var problems = await new Backup(tiers) { Earlier = EarlierUploads.Required }.RunAsync(
            partitions,
            waitMs,
            call.Aborted
        );
        if (problems.Count > 0)
        {
            // Callers ask again after this error, so it needs progress.
            var isUnderWay =
                problems.Values.All(problem => problem.IsUnderWay) && LastCommitOf(call, partitions) > before;
            throw ApiException.Of(
                isUnderWay ? ErrorCode.RequestTimedOut : ErrorCode.KafkaStorageError,
                "",
                $"The backup is not complete. {BackupProblem.Describe(problems.Values)}"
            );
        }

        return result;
    }

    /// <summary>
    /// The leaders would do that too. But they cannot tell a client their reason, and one would delete while another fails.
    /// </summary>
    /// <returns>The time of a catalog that has the records. Null if there was no backup.</returns>
    public static async Task<string?> BeforePurgeAsync(AdminCall call, Guid topicId, Dictionary<int, long> starts)
    {
        var problems = await call.Features.Tiering.Backups.OfRecordsAsync(
            starts.ToDictionary(each => new TopicIdPartition(topicId, each.Key), each => new Offset(each.Value)),
            KafkaRequests.TimeoutMs,
            call.Aborted
        );
        // Only its leader knows whether the purge of a damaged log gives up records that are lost already.
        if (problems.Values.Any(problem => problem.Holdup != BackupHoldup.Log))
        {
            throw ApiException.Of(ErrorCode.KafkaStorageError, "", DeletionBackup.Refusal(problems.Values));
        }

        var backups = call.Features.Tiering.Backups;
        return backups.IsDue(topicId) ? await LastTimeAsync(await backups.StartedAsync(call.Aborted)) : null;
    }

    /// <summary>Says how records that a topic loses now come back, without a full stop. Null if they do not.</summary>
    /// <param name="at">The time to which a purge can be undone, if it is known.</param>
    public static string? WayBack(AdminCall call, TopicImage topic, bool isPurge, string? at = null)
    {
        var options = TieringRoutes.OptionsOf(call);
        var hasHistory = MetadataVersions.Of(call.Image) >= MetadataVersions.Backups;
        if (topic.Pointers.IsEmpty || options.TrashMs == 0 || (isPurge && !hasHistory))
        {
            return null;
        }

        var which = DeletionBackup.IsDue(call.Image, topic, options)
            ? "The records are uploaded first, and"
            : "Only the records that are uploaded already";
        var flags = isPurge ? $" --as NAME --at {at ?? "TIME"}" : $" --id={KafkaUuid.ToText(topic.Id)}";
        return $"{which} stay in the bucket for {options.TrashMs / TimeSpan.MillisecondsPerHour} h. "
            + $"\"flymq-cli topics restore {topic.Name}{flags}\" brings them back";
    }

    private static async Task<string?> LastTimeAsync(NodeTiers tiers)
    {
        if (tiers.Parts.Image().Tiers?.Catalog is not { } catalog)
        {
            return null;
        }

        try
        {
            var listed = await tiers.Bucket.ListAsync(tiers.Bucket.Keys.Of(catalog), after: null);
            if (listed.Objects is not [{ WrittenAt: var time }, ..])
            {
                return null;
            }

            // Some stores count whole seconds, and no catalog from after the purge may have the same time.
            await tiers.Parts.PauseAsync(time.Millisecond == 0 ? 1000 : 1);
            return CatalogHistory.TextOf(time.ToUnixTimeMilliseconds());
        }
        catch (ObjectStoreException e)
        {
            tiers.Parts.Events.Failed(TierWork.Check, e);
            return null;
        }
    }

    private static long LastCommitOf(AdminCall call, List<TopicIdPartition> partitions) =>
        partitions.Max(id => call.Image.PointerOrNull(id)?.Revision ?? 0);

    private static (List<TopicIdPartition> Partitions, BackupResult Result) Plan(AdminCall call)
    {
        var image = call.Image;
        var topics = image.Topics.Values.Where(topic => !topic.IsInternal).ToLookup(Backup.Covers);
        var problem = MetadataVersions.Lacking(image, MetadataVersions.Backups, "A backup")
            ?? (
                topics[true].Any() ? null
                : !call.Features.Tiering.HasBucket ? "No topic is tiered, and this node's settings name no bucket."
                : $"No topic is tiered. To back up all topics, run \"flymq-cli cluster alter --config {TieringConfigs.Backup}=true\"."
            );
        if (problem is not null)
        {
            throw ApiException.Of(ErrorCode.PolicyViolation, "", problem);
        }

        var partitions = Backup.PartitionsOf(topics[true]);
        var leftOut = topics[false]
            .OrderBy(topic => topic.Name, StringComparer.Ordinal)
            .Take(MaxNamed)
            .Select(topic => new LeftOutTopic(
                topic.Name,
                topic.Pointers.IsEmpty ? "It is not tiered." : $"It has {TieringConfigs.CopyDisable}=true."
            ));
        return (
            partitions,
            new BackupResult(
                call.DryRun,
                call.Now,
                topics[true].Count(),
                partitions.Count,
                topics[false].Count(),
                [.. leftOut]
            )
        );
    }
}
