using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata.Acls;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.ShareGroups.Windows;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>The routes for the jobs that a share group has given up.</summary>
internal static class DeadJobRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        api.MapGet("/groups/{group}/dead", ListDeadJobsAsync)
            .Declare(
                "Lists a share group's dead jobs, by topic, partition and offset",
                RouteRight.Group(AclOperation.Describe),
                [
                    .. Paging.Parameters.Where(parameter => parameter.Name != "q"),
                    new("reason", $"Only jobs that have died of this: {string.Join(", ", DeadJob.Reasons)}."),
                    new("topic", "Only jobs of this topic."),
                    new("partition", "Only jobs of this partition.", "integer"),
                ]
            );
        api.MapPost("/groups/{group}/dead/redrive", RedriveDeadJobsAsync)
            .Declare("Gives dead jobs of a share group another try", RouteRight.Group(AclOperation.Read));
        api.MapPost("/groups/{group}/dead/discard", DiscardDeadJobsAsync)
            .Declare("Takes dead jobs off a share group's list, for good", RouteRight.Group(AclOperation.Read));
    }

    /// <summary><see cref="Death.None"/> for no name.</summary>
    public static Death ReasonOf(string? name) =>
        (name, Array.IndexOf(DeadJob.Reasons, name)) switch
        {
            (null, _) => Death.None,
            (_, >= 0 and var index) => (Death)(index + 1),
            _ => throw ApiException.Bad($"reason is one of {string.Join(", ", DeadJob.Reasons)}."),
        };

    internal static async Task<Page<DeadJob>> ListDeadJobsAsync(AdminCall call)
    {
        var (listing, reason) = (new QueueListing(call), ReasonOf(call.Text("reason")));
        var (id, coordinator, _) = await QueueRoutes.FindAsync(call);
        var queue = await QueueSurvey.TakeAsync(call, id, coordinator, places => new QueueQuestion(listing.Of(places))
        {
            Dead = new DeadQuestion(listing.Limit + 1, reason),
        });
        return listing.PageOf(
            from partition in queue.Partitions
            from dead in partition.Content.Dead?.Listed ?? []
            select new DeadJob(
                partition.Topic,
                partition.Partition,
                dead.First,
                dead.Last,
                dead.Count,
                DeadJob.Reasons[(int)dead.Reason - 1],
                dead.Deliveries,
                dead.DiedMs > 0 ? QueueRoutes.TimeOf(dead.DiedMs) : null,
                HasRecord: dead.Deliveries is not null
            ),
            job => new RecordPlace(job.Topic, job.Partition, job.Offset),
            queue.Partitions.Sum(partition => partition.Dead),
            queue.MissingNodes
        );
    }

    internal static Task<DeadJobsResult> RedriveDeadJobsAsync(AdminCall call, ChooseDeadJobs body) =>
        DeadJobChanges.ChangeAsync(call, body, discards: false);

    internal static Task<DeadJobsResult> DiscardDeadJobsAsync(AdminCall call, ChooseDeadJobs body) =>
        DeadJobChanges.ChangeAsync(call, body, discards: true);
}
