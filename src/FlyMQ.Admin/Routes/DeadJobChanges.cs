using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Diagnosis;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Records;
using FlyMQ.Security.Audit;
using FlyMQ.ShareGroups.Leaders;
using FlyMQ.ShareGroups.Letters;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Windows;

namespace FlyMQ.Admin.Routes;

/// <summary>Has the leaders of a share group's partitions redrive or discard dead jobs, and records that in the audit trail.</summary>
internal static class DeadJobChanges
{
    public static async Task<DeadJobsResult> ChangeAsync(AdminCall call, ChooseDeadJobs body, bool discards)
    {
        var choice = new DeadChoice(
            discards,
            IsDryRun: true,
            body.Since?.ToUnixTimeMilliseconds() ?? 0,
            DeadJobRoutes.ReasonOf(body.Reason)
        );
        if (body.Jobs?.Any(job => job is null or { Offset: < 0 }) == true)
        {
            throw ApiException.Bad("Each of the jobs needs a topic, a partition, and an offset of 0 or more.");
        }

        var (id, coordinator, _) = await QueueRoutes.FindAsync(call);
        await call.CatchUpAsync();
        if (MetadataVersions.Lacking(call.Image, MetadataVersions.DeadJobs, "A list of dead jobs") is { } lacking)
        {
            throw ApiException.Of(ErrorCode.UnsupportedVersion, "", lacking);
        }

        var named = body.Jobs?.Distinct().ToLookup(job => (job.Topic, job.Partition), job => job.Offset);
        List<Change> changes = [];
        foreach (var partition in await PartitionsAsync(call, id, coordinator, body, named))
        {
            var own = choice with { Offsets = named?[(partition.Topic, partition.Partition)].ToList() };
            changes.Add(new Change(partition, own, await AskAsync(call, id, partition, own)));
        }

        var unknown =
            (named?.Sum(offsets => offsets.Count()) ?? 0) - changes.Sum(one => one.Choice.Offsets?.Count ?? 0);
        if (!call.DryRun && changes.FindAll(one => one.Outcome.Jobs > 0) is [_, ..] needed)
        {
            var type = discards ? AuditType.GroupDiscard : AuditType.GroupRedrive;
            await GroupAudit.ChangeAsync(call, type, id, needed.ConvertAll(AuditOf), async () =>
            {
                foreach (var one in needed)
                {
                    one.Outcome = await AskAsync(call, id, one.Partition, one.Choice with { IsDryRun = false });
                }
            });
        }

        return new DeadJobsResult(
            call.DryRun,
            changes.Sum(one => one.Outcome.Jobs),
            changes.Sum(one => one.Outcome.WithoutRecord),
            unknown + changes.Sum(one => one.Outcome.NotDead)
        );
    }

    /// <summary>The chosen partitions that have dead jobs, or may have some. The user has to be allowed to read all.</summary>
    private static async Task<List<QueuePartitionFacts>> PartitionsAsync(
        AdminCall call,
        string id,
        int coordinator,
        ChooseDeadJobs body,
        ILookup<(string, int), long>? named
    )
    {
        var queue = await QueueSurvey.TakeAsync(call, id, coordinator, places => new QueueQuestion([
            .. places.Where(place =>
                (body.Topic ?? place.Topic) == place.Topic
                && (body.Partition ?? place.Partition) == place.Partition
                && named?.Contains((place.Topic, place.Partition)) != false
            ),
        ]));
        if (queue.Partitions.Count == 0 && named is null && (body.Topic ?? body.Partition?.ToString()) is not null)
        {
            throw ApiException.Bad($"The group {id} reads no such topic or partition.");
        }

        List<QueuePartitionFacts> partitions = [.. queue.Partitions.Where(partition => partition.Dead > 0)];
        partitions.ForEach(partition => call.Require(AclOperation.Read, Resource.Topic(partition.Topic)));
        return partitions;
    }

    private static async Task<DeadOutcome> AskAsync(
        AdminCall call,
        string id,
        QueuePartitionFacts partition,
        DeadChoice choice
    )
    {
        var topic = await call.TopicAsync(partition.Topic);
        var request = new ChangeDead(new ShareKey(id, new TopicIdPartition(topic.Id, partition.Partition)), choice);
        var outcome = default(DeadOutcome);
        await call.Kafka.RetryAsync(async () =>
        {
            var answer = await call.Features.Sharing.Leaders.ChangeDeadAsync(request, call.Aborted);
            ApiException.ThrowIf(answer.Error, KafkaRequests.About(topic, partition.Partition));
            outcome = answer.Outcome;
        });
        return outcome;
    }

    private static AuditChange AuditOf(Change change) =>
        new(
            $"{change.Partition.Topic}-{change.Partition.Partition}",
            null,
            change.Choice.Offsets is { } offsets
                ? $"{change.Outcome.Jobs} of the offsets {offsets.Min()} to {offsets.Max()}"
                : $"{change.Outcome.Jobs} of {change.Partition.Dead} dead jobs"
        );

    private sealed class Change(QueuePartitionFacts partition, DeadChoice choice, DeadOutcome preview)
    {
        public QueuePartitionFacts Partition => partition;

        public DeadChoice Choice => choice;

        public DeadOutcome Outcome { get; set; } = preview;
    }
}
