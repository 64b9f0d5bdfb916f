using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Diagnosis;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Security.Audit;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Admin.Routes;

/// <summary>Works out a group's new offsets, commits them, and records that in the audit trail.</summary>
internal static class OffsetReset
{
    private const string ForQueues =
        "All records from there on are delivered, also those that were finished. Earlier ones are skipped.";

    internal static async Task<ResetResult> ResetAsync(AdminCall call, ResetOffsets body)
    {
        Check(body);
        var id = call.Name("group");
        var (coordinator, group) = await GroupRoutes.DescribeAsync(call, id);
        // A group that does not exist yet can be given its first offsets.
        ApiException.ThrowIf(
            group is null && body.Topics is null ? ErrorCode.GroupIdNotFound : ErrorCode.None,
            $"The group {id}"
        );
        ApiException.ThrowIf(
            group is { Members.Count: > 0 } ? ErrorCode.NonEmptyGroup : ErrorCode.None,
            $"The group {id}"
        );
        var isShared = group is null ? HasShareKeys(call, id) : group.Type == DescribedGroup.Share;
        var committed = await (
            isShared && group is not null ? ShareOffsets.StartsAsync(call, id) : GroupRoutes.CommittedAsync(call, id)
        );
        var (asked, leftOut) = body.Topics is { } named
            ? (named, null)
            : await AllTopicsAsync(call, id, body, committed);
        List<OffsetMove> moves = [];
        Dictionary<(string, int), long> logStarts = [];
        foreach (var topic in asked.GroupBy(t => t.Topic).OrderBy(t => t.Key, StringComparer.Ordinal))
        {
            var partitions = topic.Any(t => t.Partitions is null) ? null : topic.SelectMany(t => t.Partitions!);
            moves.AddRange(await PlanAsync(call, body, topic.Key, partitions, committed, logStarts));
        }

        if (moves.Count == 0)
        {
            throw ApiException.Bad(
                leftOut is null
                    ? $"The group {id} has no offsets to reset. Name the topics."
                    : $"There is nothing to reset. {leftOut}"
            );
        }

        var to = new WrittenPosition(body.To is "earliest" or "latest" ? body.To : null, body.Offset, body.Time);
        if (to.RangeProblem(moves.Max(move => move.EndOffset), call.Now, mayExceed: true) is { } problem)
        {
            throw ApiException.Of(ErrorCode.OffsetOutOfRange, "", problem);
        }

        // A share group's finished records come again, also if its lowest unfinished offset stays.
        var isUnchanged = !isShared && moves.TrueForAll(move => move.NewOffset == move.OldOffset);
        // Before the commit, which gives the group other places.
        var passed = isShared ? null : await PassedRecords.CountAsync(call, id, moves, logStarts);
        if (!call.DryRun)
        {
            await CommitAndRecordAsync(call, id, moves, isShared, isUnchanged);
        }

        // A node of release 0.2.0 would count its jobs from the start.
        var counts =
            isShared && call.DryRun && MetadataVersions.Of(call.Image) >= MetadataVersions.DeadJobs
                ? await ResetCounts.SurveyAsync(call, id, group is null ? null : coordinator, moves, logStarts)
                : null;
        var understood = Understood.Reset(body, to.Describe(call.Now), moves);
        understood = isShared ? $"{understood} {counts?.Describe() ?? ForQueues}" : understood;
        string?[] sentences =
        [
            group is null ? Understood.NewGroup(call.DryRun) : null,
            understood,
            passed?.Doubt,
            leftOut,
        ];
        return new ResetResult(call.DryRun, moves)
        {
            Understood = string.Join(' ', sentences.OfType<string>()),
            CreatesGroup = group is null,
            LeftOut = leftOut,
            Unchanged = isUnchanged,
            RecordsAgain = passed?.Again.Records,
            SkippedRecords = passed?.Skipped.Records,
            UpperBound = passed is { Again.IsUpperBound: true } or { Skipped.IsUpperBound: true },
            FinishedJobsAgain = counts?.Finished,
            DeadJobsAgain = counts?.Dead,
            SkippedJobs = counts?.Skipped,
        };
    }

    /// <summary>All partitions of the group's topics. A shift needs an offset to begin at.</summary>
    /// <returns>Also sentences about what is not reset; null if all is.</returns>
    private static async Task<(IReadOnlyList<TopicPartitions> Topics, string? LeftOut)> AllTopicsAsync(
        AdminCall call,
        string id,
        ResetOffsets body,
        Dictionary<(string Topic, int Partition), long> committed
    )
    {
        var withOffset = committed.Keys.ToLookup(p => p.Topic, p => p.Partition);
        var topics = (await GroupRoutes.TopicsAsync(call, id))
            .Union(withOffset.Select(topic => topic.Key))
            .ToLookup(topic => GroupRoutes.MaySee(call, topic));
        List<string> notes = [];
        var unshifted = topics[true].Sum(t => call.Image.TopicOrNull(t)?.Partitions.Length ?? 0) - committed.Count;
        if (body.Shift is not null && unshifted > 0)
        {
            notes.Add($"That leaves out {Phrases.Count(unshifted, "partition")} without an offset.");
        }

        if (topics.Contains(false))
        {
            notes.Add("The group has topics that you may not describe. Their offsets stay.");
        }

        return (
            body.Shift is null
                ? [.. topics[true].Select(topic => new TopicPartitions(topic))]
                : [.. withOffset.Select(topic => new TopicPartitions(topic.Key, [.. topic]))],
            notes.Count == 0 ? null : string.Join(' ', notes)
        );
    }

    /// <summary>Offsets that a consumer group is given would keep the workers of such a group from ever joining.</summary>
    private static bool HasShareKeys(AdminCall call, string id) =>
        call.Image.ConfigsOf(new ConfigResource(ConfigResourceType.Group, id)).Keys.Any(ShareConfigs.Has);

    private static void Check(ResetOffsets body)
    {
        var isClear =
            (body.To, body.Offset, body.Time, body.Shift)
            is
                ("earliest" or "latest", null, null, null)
                or
                ("offset", >= 0, null, null)
                or
                ("time", null, not null, null)
                or
                ("shift", null, null, not null);
        if (!isClear || body.Topics?.Any(t => t is null) == true)
        {
            throw ApiException.Bad(
                "to is earliest, latest, offset, time or shift. The last three need the field of their name and no other, and an offset is 0 or more."
            );
        }
    }

    /// <param name="logStarts">Gets the start of each partition.</param>
    private static async Task<IEnumerable<OffsetMove>> PlanAsync(
        AdminCall call,
        ResetOffsets body,
        string name,
        IEnumerable<int>? asked,
        Dictionary<(string, int), long> committed,
        Dictionary<(string, int), long> logStarts
    )
    {
        call.Require(AclOperation.Read, Resource.Topic(name));
        var topic = await call.TopicAsync(name);
        var partitions = AskedPartitions.Of(topic, asked);
        var starts = await call.Kafka.OffsetsAsync(topic, partitions, ListOffsetsTimestamp.Earliest);
        var ends = await call.Kafka.OffsetsAsync(topic, partitions, ListOffsetsTimestamp.Latest);
        var found =
            body.Time is { } time ? await call.Kafka.OffsetsAtAsync(topic, ends, time)
            : body.To == "earliest" ? starts
            : ends;
        partitions.ForEach(p => logStarts[(name, p)] = starts[p]);
        return partitions.Select(p =>
        {
            long? old = committed.TryGetValue((name, p), out var offset) ? offset : null;
            Int128 wanted = body.Shift is { } shift
                ? (Int128)shift
                    + (old ?? throw ApiException.Bad($"The group has no offset to shift in partition {p} of {name}."))
                : body.Offset ?? found[p];
            return new OffsetMove(
                name,
                p,
                old,
                (long)Int128.Clamp(wanted, starts[p], Math.Max(starts[p], ends[p])),
                ends[p]
            );
        });
    }

    private static async Task CommitAndRecordAsync(
        AdminCall call,
        string id,
        List<OffsetMove> moves,
        bool isShared,
        bool isUnchanged
    )
    {
        var changes = moves.ConvertAll(m => new AuditChange(
            $"{m.Topic}-{m.Partition}",
            m.OldOffset?.ToString(),
            $"{m.NewOffset}"
        ));
        // Committing an offset again would erase the metadata that the consumer has stored with it.
        var moved = moves.FindAll(move => move.NewOffset != move.OldOffset);
        await GroupAudit.ChangeAsync(
            call,
            isUnchanged ? AuditType.RequestUnchanged : AuditType.GroupReset,
            id,
            changes,
            () =>
                isShared ? ShareOffsets.ResetAsync(call, id, moves)
                : isUnchanged ? Task.CompletedTask
                : call.Kafka.AskCoordinatorAsync(KafkaRequests.GroupKey, id, node => CommitAsync(call, id, moved, node))
        );
    }

    private static async Task<OffsetCommitResponse> CommitAsync(
        AdminCall call,
        string id,
        List<OffsetMove> moves,
        int node
    )
    {
        var topics = moves
            .GroupBy(m => m.Topic)
            .Select(t => new OffsetCommitRequest.OffsetCommitRequestTopic
            {
                Name = t.Key,
                Partitions =
                [
                    .. t.Select(m => new OffsetCommitRequest.OffsetCommitRequestPartition
                    {
                        PartitionIndex = m.Partition,
                        CommittedOffset = m.NewOffset,
                    }),
                ],
            });
        // Later versions name topics by id.
        var response = await call.Kafka.AskAsync(
            new OffsetCommitRequest { GroupId = id, Topics = [.. topics] },
            node,
            version: 9
        );
        foreach (var partition in response.Topics.SelectMany(t => t.Partitions))
        {
            // The coordinator's node may have yet to learn of a new topic.
            ApiException.ThrowIf(
                partition.ErrorCode == ErrorCode.UnknownTopicOrPartition
                    ? ErrorCode.LeaderNotAvailable
                    : partition.ErrorCode,
                $"The group {id}"
            );
        }

        return response;
    }
}
