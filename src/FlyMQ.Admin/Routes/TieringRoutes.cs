using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Auditing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;
using FlyMQ.Tiering;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>The state of tiered storage, and its trash.</summary>
internal static class TieringRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var alter = RouteRight.Cluster(AclOperation.Alter);
        api.MapGet("/tiering", GetAsync)
            .Declare("The state of tiered storage", RouteRight.Cluster(AclOperation.Describe));
        api.MapGet("/tiering/trash", ListTrashAsync)
            .Declare(
                "Lists the deleted topics that are still in the bucket",
                RouteRight.Each(AclOperation.Describe, AclResourceType.Topic),
                Paging.Parameters
            );
        api.MapDelete("/tiering/trash/{topic}", PurgeAsync)
            .WithName("purgeDeletedTopic")
            .Declare("Gives up a deleted topic, by name or id", alter);
        api.MapPost("/tiering/backup", BackupRoute.BackUpAsync).Declare("Uploads all records that wait", alter);
        api.MapDelete("/tiering/losses/{topic}", BucketLosses.GiveUpAsync)
            .WithName("giveUpLostRecords")
            .Declare("Gives up the records of a topic that the bucket has lost", alter);
        api.MapPost("/tiering/adopt", Adoption.AdoptAsync).Declare("Takes over another cluster's catalog", alter);
    }

    public static TieringOptions OptionsOf(AdminCall call) => call.Features.Tiering.Settings.Options;

    public static TrashInfo InfoOf(AdminCall call, TrashedTopic entry) =>
        new(
            entry.Topic.Name,
            KafkaUuid.ToText(entry.Topic.Id),
            entry.Topic.Partitions.Length,
            entry.Topic.Pointers.Sum(pointer => pointer.Bytes),
            DateTimeOffset.FromUnixTimeMilliseconds(entry.DeletedAtMs),
            DateTimeOffset.FromUnixTimeMilliseconds(entry.DeletedAtMs + OptionsOf(call).TrashMs)
        );

    public static AuditOrigin OriginOf(AdminCall call) =>
        call.Caller.Origin(call.Caller.ClientId) with
        {
            Api = call.Route,
        };

    /// <summary>Does nothing in a dry run.</summary>
    public static async Task CommitAsync(AdminCall call, MetadataCommand command, AuditEvent happened)
    {
        if (!call.DryRun)
        {
            var changes = new AuditedChanges(call.Node.Metadata, call.Node.Audit);
            var (error, message) = (await changes.ProposeAsync(command, [happened], call.Aborted)).OutcomeOf(0);
            ApiException.ThrowIf(error, "The change", message);
        }
    }

    internal static async Task<TieringInfo> GetAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.Status));
        var tiers = call.Image.Tiers;
        return new TieringInfo(
            call.Features.Tiering.HasBucket,
            OptionsOf(call).TrashMs / TimeSpan.MillisecondsPerHour,
            tiers is { CatalogAtMs: > 0 } ? DateTimeOffset.FromUnixTimeMilliseconds(tiers.CatalogAtMs) : null,
            tiers?.Stranger is { } stranger ? call.Features.Tiering.Tiers?.Bucket.Keys.Of(stranger) : null,
            call.Image.TopicsWithTrash.Sum(topic => topic.Pointers.Count(pointer => !pointer.Sources.IsEmpty)),
            [
                .. reports
                    .SelectMany(report => report.Status!.Problems)
                    .Where(problem => problem.Reason.StartsWith("tiering_", StringComparison.Ordinal)),
            ],
            missing,
            BucketLosses.VisibleTo(call)
        );
    }

    internal static async Task<Page<TrashInfo>> ListTrashAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        var visible = (call.Image.Tiers?.Trash.Topics ?? []).Where(entry =>
            call.May(AclOperation.Describe, Resource.Topic(entry.Topic.Name))
        );
        return call.PageOf(
                visible,
                entry => entry.Topic.Name,
                entry => $"{Paging.Key(entry.DeletedAtMs)}{entry.Topic.Id}"
            )
            .Map(entry => InfoOf(call, entry));
    }

    internal static async Task<ChangeResult> PurgeAsync(AdminCall call)
    {
        var asked = call.Name("topic");
        TopicImage[] found =
        [
            .. from entry in (await call.CurrentImageAsync()).Tiers?.Trash.Topics ?? []
            where entry.Topic.Name == asked || KafkaUuid.ToText(entry.Topic.Id) == asked
            select entry.Topic,
        ];
        if (found is not [var topic])
        {
            throw found is []
                ? ApiException.Of(ErrorCode.UnknownTopicOrPartition, "", $"The trash has no topic {asked}.")
                : ApiException.Bad(
                    $"The trash has {found.Length} topics named {asked}. Give an id, as flymq-cli tiering status shows it."
                );
        }

        var resource = Resource.Topic(topic.Name).ToString();
        await CommitAsync(
            call,
            new EmptyTrash(Guid.NewGuid(), [topic.Id]),
            new AuditEvent(AuditType.TopicDelete, OriginOf(call), resource, "PurgeTrash")
            {
                Changes = [new("id", KafkaUuid.ToText(topic.Id), null)],
            }
        );
        return call.Changed($"The deleted topic {topic.Name}", "given up, so that the next sweep deletes its records");
    }
}
