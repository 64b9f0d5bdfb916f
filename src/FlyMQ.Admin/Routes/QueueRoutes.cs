using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Diagnosis;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.ShareGroups.Reports;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>Shows the unfinished records of a share group.</summary>
internal static class QueueRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var describe = RouteRight.Group(AclOperation.Describe);
        api.MapGet("/groups/{group}/queue", GetAsync)
            .Declare("Counts a share group's unfinished records, by state and by worker", describe);
        api.MapGet("/groups/{group}/records", ListRecordsAsync)
            .Declare(
                "Lists a share group's unfinished records, by topic, partition and offset",
                describe,
                [
                    .. Paging.Parameters.Where(parameter => parameter.Name != "q"),
                    new("state", $"Only records in this state: {string.Join(", ", QueueRecord.States)}."),
                    new("topic", "Only records of this topic."),
                    new("partition", "Only records of this partition.", "integer"),
                ]
            );
    }

    /// <summary>Counts all records, and adds what the user may know of the group's settings.</summary>
    public static async Task<QueueFacts> FactsAsync(AdminCall call, string id, int coordinator, DescribedGroup group)
    {
        await call.CatchUpAsync();
        var queue = await QueueSurvey.TakeAsync(call, id, coordinator);
        var letters = queue.Rules.DeadLetterTopic;
        var isVisible = letters.Length > 0 && call.May(AclOperation.Describe, Resource.Topic(letters));
        return queue with
        {
            DeadLetterTopic = isVisible ? letters : null,
            Warnings =
            [
                .. QueueWarnings.OfMissingTopics(call, group.SubscribedTopics),
                .. isVisible ? QueueWarnings.OfDeadLetterTopic(call, letters) : [],
            ],
        };
    }

    internal static async Task<QueueInfo> GetAsync(AdminCall call)
    {
        var (id, coordinator, group) = await FindAsync(call);
        var queue = await FactsAsync(call, id, coordinator, group);
        var members = group.Members.ToDictionary(member => member.Id);
        var workers =
            from held in queue.Partitions.SelectMany(p => p.Content.Holders)
            where held.First.Member is not null
            group held by held.First.Member! into own
            select new QueueWorker(
                HolderOf(own.Key, members),
                own.Sum(held => held.Count),
                own.Max(held => held.SilentSeconds)
            );
        return new QueueInfo(
            CountsOf(queue.Partitions),
            [
                .. queue.Partitions.Select(p => new QueuePartition(
                    p.Topic,
                    p.Partition,
                    p.NextOffset,
                    CountsOf([p]),
                    p.Log is null
                )),
            ],
            [.. workers.OrderBy(worker => worker.Holder.Member, StringComparer.Ordinal)],
            queue.DeadLetterTopic,
            await RecordsInAsync(call, queue.DeadLetterTopic),
            queue.Warnings,
            queue.MissingNodes
        );
    }

    internal static async Task<Page<QueueRecord>> ListRecordsAsync(AdminCall call)
    {
        var listing = new QueueListing(call);
        var state = call.Text("state") is null
            ? (JobState?)null
            : (JobState)Array.IndexOf(QueueRecord.States, call.Choice("state", QueueRecord.States));
        var (id, coordinator, group) = await FindAsync(call);
        var queue = await QueueSurvey.TakeAsync(call, id, coordinator, places => new QueueQuestion(
            listing.Of(places),
            listing.Limit + 1,
            state
        ));
        var (members, now) = (group.Members.ToDictionary(member => member.Id), call.Now);
        return listing.PageOf(
            queue.Partitions.SelectMany(p => p.Content.Listed, (p, job) => RecordOf(p, job, members, now)),
            record => new RecordPlace(record.Topic, record.Partition, record.Offset),
            Enum.GetValues<JobState>().Where(one => (state ?? one) == one).Sum(queue.CountOf),
            queue.MissingNodes
        );
    }

    public static async Task<(string Id, int Coordinator, DescribedGroup Group)> FindAsync(AdminCall call)
    {
        var id = call.Name("group");
        var (coordinator, group) = await GroupRoutes.DescribeAsync(call, id);
        return group switch
        {
            null => throw ApiException.Of(ErrorCode.GroupIdNotFound, $"The group {id}"),
            { Type: DescribedGroup.Share } => (id, coordinator, group),
            _ => throw ApiException.Bad($"The group {id} is no share group, so it has offsets and no queue."),
        };
    }

    /// <returns>Null if there is no such topic, or a leader does not answer.</returns>
    private static async Task<long?> RecordsInAsync(AdminCall call, string? name)
    {
        if (name is null || call.Image.TopicOrNull(name) is not { } topic)
        {
            return null;
        }

        var (reports, _) = await call.ReportsAsync(new ReportRequest(ReportKind.Topics, [name]));
        var led = TopicRoutes.ByPartition(reports.SelectMany(report => report.Topics!));
        return led.Count < topic.Partitions.Length ? null : led.Values.Sum(partition => partition.Records);
    }

    private static QueueCounts CountsOf(IReadOnlyList<QueuePartitionFacts> partitions)
    {
        long Of(JobState state) => partitions.Sum(p => (long)p.Content.CountOf(state));
        return new QueueCounts(
            partitions.Sum(p => p.Waiting),
            partitions.Sum(p => p.Unread),
            Of(JobState.Blocked),
            Of(JobState.Delayed),
            Of(JobState.Backoff),
            Of(JobState.InFlight),
            Of(JobState.Dying),
            partitions.Sum(p => p.Dead)
        );
    }

    private static QueueHolder HolderOf(string id, Dictionary<string, MemberInfo> members) =>
        new(id, members.GetValueOrDefault(id)?.ClientId, members.GetValueOrDefault(id)?.Host);

    private static QueueRecord RecordOf(
        QueuePartitionFacts partition,
        UnfinishedJob job,
        Dictionary<string, MemberInfo> members,
        DateTimeOffset now
    ) =>
        new(
            partition.Topic,
            partition.Partition,
            job.Offset,
            QueueRecord.States[(int)job.State],
            job.Deliveries,
            job.DueMs > 0 ? TimeOf(job.DueMs) : null,
            job.Member is null ? null : HolderOf(job.Member, members),
            job.LockSeconds is { } seconds ? TimeOf(now.AddSeconds(seconds).ToUnixTimeMilliseconds()) : null
        );

    // A due time follows the record's timestamp, which may lie beyond the calendar.
    public static DateTimeOffset TimeOf(long unixMs) =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(unixMs, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));
}
