using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Network;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Observability.Health;
using FlyMQ.Observability.Process;
using FlyMQ.Security.Audit.Reading;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class ClusterRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var (describe, showsClients) = (
            RouteRight.Cluster(AclOperation.Describe),
            RouteRight.Cluster(AclOperation.DescribeConfigs)
        );
        api.MapGet("/me", GetMe).Declare("The user of the request, and that user's rights", RouteRight.Login);
        api.MapGet("/openapi.json", WriteDocumentAsync).Declare("This document", RouteRight.Login);
        api.MapGet("/cluster", GetClusterAsync).Declare("The nodes and their health", describe);
        api.MapGet("/overview", GetOverviewAsync)
            .Declare(
                "Throughput and latency of the last hour",
                describe,
                new QueryParameter("since", "Only points after this time.")
            );
        api.MapGet("/clients", ListClientsAsync)
            .Declare("The connections of Kafka clients", showsClients, Paging.Parameters);
        api.MapGet("/slow-requests", ListSlowAsync)
            .Declare("The slowest requests of the last 15 minutes", showsClients, Paging.Parameters);
    }

    internal static Me GetMe(AdminCall call) =>
        new(
            call.Caller.Principal.Name,
            call.Node.Authorizer is not null,
            AdminCall.OperationNames(call.May(AclOperation.Describe, Resource.Cluster)),
            call.May(AclOperation.Create, Resource.Cluster)
                || call.Cluster.Backend.IsAllowedOnAny(call.Caller, AclOperation.Create, AclResourceType.Topic),
            call.Cluster.HasTrail,
            call.Cluster.NodeId,
            ProductVersion.Text
        );

    internal static async Task WriteDocumentAsync(AdminCall call)
    {
        await using var document = typeof(ClusterRoutes).Assembly.GetManifestResourceStream("openapi.json")!;
        call.Http.Response.ContentType = "application/json";
        await document.CopyToAsync(call.Http.Response.Body, call.Aborted);
    }

    internal static async Task<ClusterInfo> GetClusterAsync(AdminCall call)
    {
        var (reports, _) = await call.ReportsAsync(new ReportRequest(ReportKind.Status));
        return Describe(call, reports.ToDictionary(r => r.Node, r => r.Status!));
    }

    internal static async Task<Overview> GetOverviewAsync(AdminCall call)
    {
        var since = call.Parsed<DateTimeOffset?>(
            "since",
            text => WrittenTime.Parse(text, call.Now, TimeUse.Search),
            WrittenTime.Accepted
        ) ?? DateTimeOffset.MinValue;
        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.Traffic));
        return new Overview(
            History.StepSeconds,
            MergedHistory.Traffic(reports, call.Cluster.History.CoverageOf([])).FindAll(p => p.Time > since),
            missing
        );
    }

    internal static async Task<Page<ClientConnectionInfo>> ListClientsAsync(AdminCall call)
    {
        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.Clients));
        return call.PageOf(
            reports.SelectMany(r => r.Clients!),
            c => $"{c.ClientId} {c.User} {c.Address} {c.Software}",
            c => Paging.Key(c.Node) + Paging.Key(c.Connection),
            missing
        );
    }

    internal static async Task<Page<SlowRequestInfo>> ListSlowAsync(AdminCall call)
    {
        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.SlowRequests));
        return call.PageOf(
            reports.SelectMany(r => r.SlowRequests!),
            r => $"{r.Api} {r.Topic} {r.ClientId}",
            r =>
                $"{Paging.Key(long.MaxValue - (long)Math.Max(0, r.TookMs * 1e4))}{Paging.Key(r.Time.UtcTicks)}{r.Node}",
            missing
        );
    }

    private static ClusterInfo Describe(AdminCall call, Dictionary<int, NodeStatus> statuses)
    {
        var (image, metadata) = (call.Image, call.Node.Metadata);
        var partitions = image.Topics.Values.SelectMany(t => t.Partitions).ToList();
        var nodes = call
            .Cluster.Nodes.Select(id => Describe(call, id, statuses.GetValueOrDefault(id), partitions))
            .ToList();
        var faults = PartitionFaults.Of(partitions, [.. nodes.Select(n => n.Id).Except(statuses.Keys)]);
        var (offline, controller) = (faults.Offline, metadata.LeaderId);
        List<HealthProblem> problems =
        [
            .. nodes
                .Where(n => n.State == "down")
                .Select(n => new HealthProblem(n.Id, "node_down", $"Node {n.Id} does not answer.", Severe: false)),
            .. statuses.Values.SelectMany(s => s.Problems),
        ];
        problems.InsertRange(
            0,
            PartitionProblems.Of(image, topic => call.Node.Configs.TopicConfig(image, topic).MinInsyncReplicas)
        );

        // With a controller these partitions get other leaders within seconds, or count as offline.
        if (controller is null && faults.LeaderDown > 0)
        {
            var message =
                $"{faults.LeaderDown} of {Diagnosis.Phrases.Count(partitions.Count, "partition")} "
                + $"{(faults.LeaderDown == 1 ? "has" : "have")} a leader that does not answer. "
                + "This node knows of no other.";
            problems.Insert(0, new HealthProblem(null, "leaders_down", message, Severe: true));
        }

        if (controller is null)
        {
            int[] informed =
            [
                .. from other in statuses
                where
                    other.Key != call.Cluster.NodeId
                    && !other.Value.Problems.Any(p => p.Reason is "no_leader" or "starting")
                select other.Key,
            ];
            var message =
                informed.Length > 0
                    ? $"This node knows no leader of the metadata quorum, but node {informed.Min()} does. Ask that one. "
                    : "The metadata quorum has no leader, so nothing can be changed. ";
            message += "Leaders and replicas in sync are shown as this node last knew them.";
            problems.Insert(0, new HealthProblem(null, "no_leader", message, Severe: true));
        }

        // The other nodes take over the work of a node that cannot do it.
        var isUnhealthy =
            problems.Exists(p => p is { Node: null, Severe: true })
            || nodes.TrueForAll(n => n.Status == HealthBody.Unhealthy);
        var status =
            isUnhealthy ? HealthBody.Unhealthy
            : problems.Count > 0 ? HealthBody.Degraded
            : HealthBody.Healthy;
        return new ClusterInfo(
            image.ClusterIdText,
            status,
            call.Cluster.NodeId,
            controller,
            image.Topics.Count,
            partitions.Count,
            faults.UnderReplicated,
            offline,
            nodes,
            problems,
            MetadataVersions.Of(image),
            MetadataVersions.Latest
        )
        {
            PartitionsWithLeaderDown = faults.LeaderDown,
            PartitionsWithReplicaDown = faults.ReplicaDown,
        };
    }

    private static NodeInfo Describe(AdminCall call, int id, NodeStatus? status, List<PartitionImage> partitions)
    {
        var (broker, metadata) = (call.Image.BrokerOrNull(id), call.Node.Metadata);
        return new NodeInfo(
            id,
            broker?.Endpoints is [var first, ..] ? HostPort.Join(first.Host, first.Port) : null,
            broker?.Rack,
            status is null ? "down"
                : broker is { Fenced: false } ? "up"
                : "fenced",
            status is null || status.Problems.Any(p => p.Severe) ? HealthBody.Unhealthy
                : status.Problems.Count > 0 ? HealthBody.Degraded
                : HealthBody.Healthy,
            metadata.LeaderId == id ? "leader"
                : metadata.Voters.Any(v => v.NodeId == id) ? "follower"
                : "observer",
            partitions.Count(p => p.Leader == id),
            partitions.Count(p => p.Replicas.Contains(id)),
            status?.Version,
            status?.UptimeSeconds,
            status?.MetadataOffset,
            status?.MemoryBytes,
            status?.Connections,
            status?.Disk
        )
        {
            Cordoned = Cordons.Has(call.Image, id),
        };
    }
}
