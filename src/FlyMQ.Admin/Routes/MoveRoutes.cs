using FlyMQ.Admin.Balancing;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Cluster;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

/// <summary>Plans, starts, shows and cancels moves of replicas. Their state is in the metadata, so any node serves.</summary>
internal static class MoveRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var (describe, alter) = (RouteRight.Cluster(AclOperation.Describe), RouteRight.Cluster(AclOperation.Alter));
        api.MapGet("/cluster/plan", PlanAsync)
            .Declare(
                "The moves that would balance the cluster, or drain nodes",
                alter,
                new QueryParameter("drain", "A node that is to have no replicas.", "array"),
                new QueryParameter("replicas", "Partitions with fewer replicas get this many.", "integer")
            );
        api.MapGet("/cluster/moves", GetProgressAsync)
            .Declare(
                "The moves under way",
                describe,
                new QueryParameter(
                    "limit",
                    $"The most moves that are listed; {Paging.DefaultLimit} by default.",
                    "integer"
                )
            );
        api.MapPost("/cluster/moves", StartAsync)
            .Declare("Starts moves", new RouteInfo(alter, []) { TakesLargeBody = true });
        api.MapPatch("/cluster/moves", ThrottleAsync).Declare("Changes the throttle of the moves under way", alter);
        api.MapDelete("/cluster/moves", CancelAsync).Declare("Cancels the moves under way", alter);
    }

    internal static async Task<MovePlan> PlanAsync(AdminCall call)
    {
        var (replicas, drain) = (call.Number("replicas", 1, short.MaxValue), call.Http.Request.Query["drain"]);
        if (replicas is not null && drain.Count > 0)
        {
            throw ApiException.Bad("drain and replicas cannot be given together.");
        }

        var layout = await LayoutAsync(call);
        var drained = drain.Select(text => NodeRoutes.IdOf(text, layout.Nodes.Select(n => n.Id))).ToList();
        return drained.Count > 0
            ? MovePlanner.Drain(layout, drained, call.Aborted)
            : MovePlanner.Balance(layout, replicas ?? 1, call.Aborted);
    }

    internal static async Task<MoveProgress> GetProgressAsync(AdminCall call)
    {
        var limit = call.Number("limit", 0, int.MaxValue) ?? Paging.DefaultLimit;
        return (await MovingAsync(call)).Count == 0
            ? new MoveProgress(0, 0, 0, Throttle: null, [], [])
            : (await ClusterSurvey.TakeAsync(call)).ToProgress(limit);
    }

    internal static async Task<StartedMoves> StartAsync(AdminCall call, StartMoves body)
    {
        var layout = await LayoutAsync(call);
        var cordon = (body.Cordon ?? [])
            .Select(id => NodeRoutes.IdOf($"{id}", layout.Nodes.Select(n => n.Id)))
            .ToHashSet();
        var moves = MoveRules.Accept(layout.Cordoning(cordon), body.Moves);
        var rate = body.Throttle
            ?? (call.DryRun || (await MovingAsync(call)).Count == 0 ? null : MoveThrottle.RateOf(call.Image));
        if (rate is not null)
        {
            await MoveThrottle.SetAsync(call, rate.Value, moves);
        }

        foreach (var node in cordon)
        {
            await CordonRoutes.SetAsync(call, node, isCordoned: true);
        }

        await ReassignAsync(call, [.. moves.Select(m => (m.Topic, m.Partition, (List<int>?)[.. m.To]))]);
        // The sweeper takes the throttle of a move that was slow to start.
        if (
            rate is not null
            && !call.DryRun
            && ClusterSurvey
                .PartitionsOf(call.Image)
                .Any(p => !p.State.Adding.IsEmpty && !MoveThrottle.IsSetOn(p.Topic))
        )
        {
            await MoveThrottle.SetAsync(call, rate.Value, []);
        }

        return new StartedMoves(call.DryRun, moves.Count);
    }

    internal static async Task<ChangeResult> ThrottleAsync(AdminCall call, ThrottleMoves body)
    {
        if ((await MovingAsync(call)).Count == 0)
        {
            return NothingMoves(call);
        }

        var isUnchanged = MoveThrottle.RateOf(call.Image) == body.Throttle;
        await (body.Throttle is { } rate ? MoveThrottle.SetAsync(call, rate, []) : MoveThrottle.LiftAsync(call));
        if (isUnchanged)
        {
            return call.Unchanged(
                body.Throttle is null
                    ? "There is no throttle"
                    : $"The throttle is {body.Throttle} bytes a second already"
            );
        }

        return call.Changed(
            "The throttle",
            body.Throttle is null ? "lifted" : $"set to {body.Throttle} bytes a second"
        );
    }

    internal static async Task<ChangeResult> CancelAsync(AdminCall call)
    {
        var moving = await MovingAsync(call);
        await ReassignAsync(call, [.. moving.Select(p => (p.Topic, p.Index, (List<int>?)null))]);
        return moving.Count == 0
            ? NothingMoves(call)
            : call.Changed($"The move of {moving.Count} partition{(moving.Count == 1 ? "" : "s")}", "cancelled");
    }

    private static ChangeResult NothingMoves(AdminCall call) =>
        new(call.DryRun, "No move is under way.") { Unchanged = true };

    private static async Task<List<(string Topic, int Index)>> MovingAsync(AdminCall call) =>
        [
            .. ClusterSurvey
                .PartitionsOf(await call.CurrentImageAsync())
                .Where(p => p.State.IsMoving)
                .Select(p => (p.Topic.Name, p.Index)),
        ];

    private static async Task<ClusterLayout> LayoutAsync(AdminCall call)
    {
        await call.CurrentImageAsync();
        // A plan takes a node that does not answer for one that is down, so it waits for a busy one.
        var survey = await ClusterSurvey.TakeAsync(call, TimeSpan.FromMilliseconds(KafkaRequests.TimeoutMs));
        return survey.ToLayout(topic => call.Node.Configs.TopicConfig(survey.Image, topic).MinInsyncReplicas);
    }

    /// <param name="targets">Null replicas cancel a move.</param>
    private static async Task ReassignAsync(
        AdminCall call,
        List<(string Topic, int Index, List<int>? Replicas)> targets
    )
    {
        if (call.DryRun || targets.Count == 0)
        {
            return;
        }

        var topics = targets
            .GroupBy(
                t => t.Topic,
                t => new AlterPartitionReassignmentsRequest.ReassignablePartition
                {
                    PartitionIndex = t.Index,
                    Replicas = t.Replicas,
                }
            )
            .Select(t => new AlterPartitionReassignmentsRequest.ReassignableTopic
            {
                Name = t.Key,
                Partitions = [.. t],
            });
        var answer = await call.Kafka.AskAsync(
            new AlterPartitionReassignmentsRequest { TimeoutMs = KafkaRequests.TimeoutMs, Topics = [.. topics] }
        );
        ApiException.ThrowIf(answer.ErrorCode, "The move", answer.ErrorMessage);
        // A move may have ended meanwhile, and a topic may have been deleted.
        var refused = answer
            .Responses.SelectMany(t => t.Partitions.Select(p => (t.Name, Result: p)))
            .Where(p =>
                p.Result.ErrorCode
                    is not (ErrorCode.None or ErrorCode.NoReassignmentInProgress or ErrorCode.UnknownTopicOrPartition)
            )
            .ToList();
        if (refused is [var (topic, first), ..])
        {
            throw ApiException.Of(
                first.ErrorCode,
                "",
                $"{targets.Count - refused.Count} of {targets.Count} partitions were changed, but not {topic}-{first.PartitionIndex}. "
                    + ApiException.Explain(first.ErrorCode, "It", first.ErrorMessage)
            );
        }
    }
}
