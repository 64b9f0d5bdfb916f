using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Broker.Tiering;
using FlyMQ.Broker.Topics;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Records;
using FlyMQ.Security.Audit;
using PartitionResult = FlyMQ.Protocol.Messages.Data.DeleteRecordsResponse.DeleteRecordsPartitionResult;

namespace FlyMQ.Broker.Apis.Data;

/// <summary>
/// Handles DeleteRecords (KIP-107): raises the start offset of partitions, and answers when that is on the disks of all in-sync replicas.
/// It is refused for internal topics, and for topics whose only cleanup policy is compaction.
/// </summary>
/// <remarks>
/// Normally the audit event is on disk before the client gets its answer. On a full disk, the audit trail cannot be written. The handler deletes records anyway, because that makes room.
/// The event then waits in a queue, and is written later. If that queue is full, nothing is deleted and the client gets REQUEST_TIMED_OUT.
/// </remarks>
internal sealed class DeleteRecordsHandler(PartitionSet partitions, IMetadataQuorum metadata, IAuditTrail audit) : IApiHandler<DeleteRecordsRequest, DeleteRecordsResponse>
{
    /// <summary>The number of partitions that the handler works on at once, so that they share a flush.</summary>
    private const int Together = 1000;

    /// <summary>The wait for followers of a request without a timeout.</summary>
    private const int FollowersMs = 30_000;

    /// <summary>After this time the handler begins no more partitions, whatever the client's timeout is. The remaining partitions get REQUEST_TIMED_OUT.</summary>
    private static readonly TimeSpan MaxDeleting = TimeSpan.FromSeconds(5);

    /// <summary>Null in a broker that tiers nothing.</summary>
    public BackupsBeforeDeletion? Backups { get; init; }

    public RequiredAccess RequiredAccess { get; } = RequiredAccess.Of((AclOperation.Delete, AclResourceType.Topic));

    public async ValueTask<DeleteRecordsResponse> HandleAsync(DeleteRecordsRequest request, RequestContext context)
    {
        var response = new DeleteRecordsResponse();
        var deletions = new List<Deletion>();
        foreach (var topic in request.Topics.GroupBy(t => t.Name, StringComparer.Ordinal).Select(t => (Name: t.Key, Partitions: t.SelectMany(p => p.Partitions))))
        {
            var result = new DeleteRecordsResponse.DeleteRecordsTopicResult { Name = topic.Name };
            response.Topics.Add(result);
            var mayDelete = context.IsAllowed(AclOperation.Delete, Resource.Topic(topic.Name));
            // If the request names a partition more than once, the last entry counts, as in Kafka.
            foreach (var asked in topic.Partitions.GroupBy(p => p.PartitionIndex, SeededComparer<int>.Instance).Select(p => p.Last()))
            {
                var answer = new PartitionResult { PartitionIndex = asked.PartitionIndex, ErrorCode = ErrorCode.RequestTimedOut, LowWatermark = -1 };
                result.Partitions.Add(answer);
                if (!mayDelete)
                {
                    answer.ErrorCode = ErrorCode.TopicAuthorizationFailed;
                }
                else if (partitions.Find(topic.Name, asked.PartitionIndex) is not { } partition)
                {
                    answer.ErrorCode = PartitionLookup.ErrorOfMissing(metadata, topic.Name, asked.PartitionIndex);
                }
                else if (metadata.Image.TopicOrNull(partition.Id.TopicId) is { IsInternal: true } && partition.Log.LostBelow?.Value != asked.Offset)
                {
                    answer.ErrorCode = ErrorCode.InvalidTopicException;
                }
                else
                {
                    deletions.Add(new Deletion(topic.Name, partition, partition.View.LogStartOffset, new Offset(asked.Offset), answer));
                }
            }
        }

        if (Backups is { } backups && deletions.Exists(d => NeedsBackup(d, backups)))
        {
            deletions = await BackUpAsync(deletions, backups, request.TimeoutMs, context).ConfigureAwait(false);
        }

        var began = context.Clock.GetTimestamp();
        foreach (var together in deletions.Chunk(Together).TakeWhile(_ => context.Clock.GetElapsedTime(began) <= MaxDeleting))
        {
            await DeleteAndRecordAsync(together, request.TimeoutMs, context).ConfigureAwait(false);
        }

        // After the audit events, because the records are gone here whatever the followers do.
        await Task.WhenAll(deletions.Where(d => d.Answer.ErrorCode == ErrorCode.None).Select(d => WaitForFollowersAsync(d, request.TimeoutMs, context))).ConfigureAwait(false);
        return response;
    }

    // The partition refuses the deletion in a topic that is only compacted, and in a mirror's. Lost records cannot be uploaded.
    private static bool NeedsBackup(Deletion deletion, BackupsBeforeDeletion backups) =>
        backups.IsDue(deletion.Partition.Id.TopicId) && deletion.Partition is { Rules: not { Compact: true, Delete: false }, Mirror: null } && deletion.Partition.Log.LostBelow != deletion.Asked;

    /// <returns>The deletions that may go on. The others have their errors.</returns>
    private static async Task<List<Deletion>> BackUpAsync(List<Deletion> deletions, BackupsBeforeDeletion backups, int timeoutMs, RequestContext context)
    {
        var needsBackup = deletions.ToLookup(d => NeedsBackup(d, backups));
        await Task.WhenAll(needsBackup[true].Select(d => d.Partition.WhenCommittedAsync(timeoutMs > 0 ? timeoutMs : int.MaxValue, context.Aborted).AsTask())).ConfigureAwait(false);
        var tiered = new List<Deletion>();
        foreach (var deletion in needsBackup[true])
        {
            // "Latest" is fixed now, because records that come during the upload would go without one.
            var view = deletion.Partition.View;
            var start = deletion.Asked.Value == -1 ? view.HighWatermark : deletion.Asked;
            if (!view.IsLeader || start > view.HighWatermark)
            {
                deletion.Answer.ErrorCode = !view.IsLeader ? ErrorCode.NotLeaderOrFollower
                    : start <= view.EpochStartOffset ? ErrorCode.LeaderNotAvailable
                    : ErrorCode.OffsetOutOfRange;
                continue;
            }

            tiered.Add(deletion with { Asked = start });
        }

        var problems = await backups.OfRecordsAsync(tiered.ToDictionary(d => d.Partition.Id, d => d.Asked), timeoutMs, context.Aborted).ConfigureAwait(false);
        foreach (var deletion in tiered.Where(d => problems.ContainsKey(d.Partition.Id)))
        {
            deletion.Answer.ErrorCode = ErrorCode.KafkaStorageError;
        }

        return [.. needsBackup[false], .. tiered.Where(d => !problems.ContainsKey(d.Partition.Id))];
    }

    private static async Task WaitForFollowersAsync(Deletion deletion, int timeoutMs, RequestContext context) =>
        deletion.Answer.ErrorCode = await deletion.Partition.WaitForDeletionAsync(new Offset(deletion.Answer.LowWatermark), timeoutMs > 0 ? timeoutMs : FollowersMs, context.Aborted).ConfigureAwait(false);

    private static IEnumerable<AuditEvent> EventsOf(IEnumerable<Deletion> deletions, Func<Deletion, Offset> after, AuditOrigin by) =>
        deletions.GroupBy(d => d.Topic, StringComparer.Ordinal).Select(topic => TopicAuditEvents.Cut(topic.Key, [.. topic.Select(d => (d.Answer.PartitionIndex, d.Start, after(d)))], by));

    private static async Task DeleteAsync(Deletion deletion, int timeoutMs, RequestContext context)
    {
        // Only records below the high watermark can be deleted. Records that were just sent with acks=0 may still be above it, so wait for them to be committed.
        await deletion.Partition.WhenCommittedAsync(timeoutMs > 0 ? timeoutMs : int.MaxValue, context.Aborted).ConfigureAwait(false);
        var outcome = await deletion.Partition.DeleteRecordsAsync(deletion.Asked).ConfigureAwait(false);
        (deletion.Answer.ErrorCode, deletion.Answer.LowWatermark) = (outcome.Error, outcome.LowWatermark.Value);
    }

    private async Task DeleteAndRecordAsync(Deletion[] deletions, int timeoutMs, RequestContext context)
    {
        var by = context.Origin;
        using var room = audit.TakeRoom([.. EventsOf(deletions, d => d.Asked, by)], freesDisk: true);
        if (room is null)
        {
            // The audit trail's queue is full. The answers keep their initial error, REQUEST_TIMED_OUT, and the client asks again.
            return;
        }

        try
        {
            await Task.WhenAll(deletions.Select(d => DeleteAsync(d, timeoutMs, context))).ConfigureAwait(false);
        }
        finally
        {
            // Audit the deletions even if the client has disconnected. Include those with a storage error, because they may have taken effect.
            var made = EventsOf(deletions.Where(d => d.Answer.ErrorCode == ErrorCode.None), d => new Offset(d.Answer.LowWatermark), by);
            var failed = EventsOf(deletions.Where(d => d.Answer.ErrorCode == ErrorCode.KafkaStorageError), d => d.Asked, by)
                .Select(e => e with { Result = AuditResult.Failure, Error = nameof(ErrorCode.KafkaStorageError) });
            await room.RecordOnDiskAsync([.. made, .. failed]).ConfigureAwait(false);
        }
    }

    /// <summary>The deletion in one partition. <paramref name="Start"/> is the log's start offset before the deletion.</summary>
    private sealed record Deletion(string Topic, Partition Partition, Offset Start, Offset Asked, PartitionResult Answer);
}
