using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Groups;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Protocol.Messages.ShareGroups;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class GroupRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var describe = RouteRight.Group(AclOperation.Describe);
        api.MapGet("/groups", ListAsync)
            .Declare(
                "Lists groups with their lag",
                RouteRight.Each(AclOperation.Describe, AclResourceType.Group),
                [
                    .. Paging.Parameters,
                    new("state", "Only groups in this state, such as Stable."),
                    new("topic", "Only groups that read this topic."),
                    .. ListOrders.Groups.Parameters,
                ]
            );
        api.MapGet("/groups/{group}", GetAsync).Declare("Describes a group and its members", describe);
        api.MapDelete("/groups/{group}", DeleteAsync)
            .Declare("Deletes a group that has no members", RouteRight.Group(AclOperation.Delete));
        api.MapGet("/groups/{group}/offsets", ListOffsetsAsync)
            .Declare(
                "A group's offset and lag in each partition",
                describe,
                [.. Paging.Parameters, .. ListOrders.Offsets.Parameters]
            );
        api.MapGet("/groups/{group}/history", GetHistoryAsync).Declare("A group's lag during the last hour", describe);
        api.MapGet("/groups/{group}/why", DiagnosisRoute.GetAsync)
            .WithName("diagnoseGroup")
            .Declare("Says why a group is late", describe);
        api.MapPost("/groups/{group}/reset", OffsetReset.ResetAsync)
            .Declare("Moves the offsets of a group that has no members", RouteRight.Group(AclOperation.Read));
        api.MapPost("/groups/{group}/redrive", Redrive.RedriveAsync)
            .Declare("Gives a share group's dead records another try", RouteRight.Group(AclOperation.Read));
    }

    /// <returns>The group is null if it does not exist.</returns>
    public static Task<(int Coordinator, DescribedGroup? Group)> DescribeAsync(AdminCall call, string id) =>
        call.Kafka.AskCoordinatorAsync(KafkaRequests.GroupKey, id, async node =>
        {
            // The group may convert back between the questions.
            var group = await ClassicAsync(call, id, node)
                ?? await ConsumerAsync(call, id, node)
                ?? await ShareAsync(call, id, node)
                ?? await ClassicAsync(call, id, node);
            return (node, group);
        });

    /// <summary>The group's offsets in the topics that the user may describe.</summary>
    public static Task<Dictionary<(string Topic, int Partition), long>> CommittedAsync(AdminCall call, string id) =>
        call.Kafka.AskCoordinatorAsync(KafkaRequests.GroupKey, id, async node =>
        {
            // Later versions name topics by id.
            var group = (
                await call.Kafka.AskAsync(
                    new OffsetFetchRequest { Groups = [new() { GroupId = id }] },
                    node,
                    version: 9
                )
            ).Groups[0];
            ApiException.ThrowIf(group.ErrorCode, $"The group {id}");
            return group
                .Topics.SelectMany(t =>
                    t.Partitions.Where(p => p.CommittedOffset >= 0)
                        .Select(p => ((t.Name, p.PartitionIndex), p.CommittedOffset))
                )
                .ToDictionary();
        });

    /// <summary>The topics that a group reads, also those without an offset, and those that the user may not describe.</summary>
    public static async Task<List<string>> TopicsAsync(AdminCall call, string id) =>
        [.. TopicsOf((await call.ReportsAsync(new ReportRequest(ReportKind.Groups, Group: id))).Answers)];

    internal static async Task<Page<GroupInfo>> ListAsync(AdminCall call)
    {
        var (state, topic) = (call.Text("state"), call.Text("topic"));
        var reporting = call.ReportsAsync(new ReportRequest(ReportKind.Groups));
        var (lists, unlisted) = await call.Kafka.AskEachAsync(
            new ListGroupsRequest { StatesFilter = state is null ? [] : [state] }
        );
        var (reports, missing) = await reporting;
        var byId = reports.SelectMany(r => r.Groups!).ToLookup(g => g.Id);
        var measured = await MeasuredTopics.AskAsync(call, TopicsOf(reports), missing);
        var groups = lists
            .SelectMany(list =>
                list.Response.Groups.Select(g =>
                    InfoOf(call, g.GroupId, g.GroupState, g.GroupType, list.Node, byId[g.GroupId], measured)
                )
            )
            .DistinctBy(g => g.Id)
            // Kafka names all groups to a user who may describe the cluster, but not their lag and members.
            .Where(g => call.May(AclOperation.Describe, Resource.Group(g.Id)))
            .Where(g => topic is null || g.Topics.Contains(topic));

        // A node whose groups are loading lists only some.
        var incomplete = lists.Where(list => list.Response.ErrorCode != ErrorCode.None).Select(list => list.Node);
        return ListOrders
            .Groups.PageOf(call, groups, g => g.Id, g => g.Id, [.. missing.Union(unlisted).Union(incomplete).Order()])
            .Map(g => WithOperations(call, g));
    }

    internal static async Task<GroupDetail> GetAsync(AdminCall call)
    {
        var (id, coordinator, group) = await FindAsync(call);
        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.Groups, Group: id));
        var measured = await MeasuredTopics.AskAsync(call, TopicsOf(reports), missing);
        var parts = reports.SelectMany(r => r.Groups!);
        var info = InfoOf(call, id, group.State, group.Type, coordinator, parts, measured);
        return new GroupDetail(
            WithOperations(call, info) with
            {
                Members = group.Members.Count,
            },
            group.Assignor,
            group.Members
        );
    }

    internal static async Task<Page<GroupOffset>> ListOffsetsAsync(AdminCall call)
    {
        var (id, _, group) = await FindAsync(call);
        var isShared = group.Type == DescribedGroup.Share;
        var committed = await (isShared ? ShareOffsets.StartsAsync(call, id) : CommittedAsync(call, id));
        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.Groups, Group: id));
        var lags = reports
            .SelectMany(r => r.Groups!)
            .SelectMany(g => g.Lags)
            .Where(l => l.Partition is not null)
            .ToLookup(l => (l.Topic, l.Partition!.Value), l => l.Lag);
        var members = group.Members;
        var readers = (
            from m in members
            from t in m.Assignment
            from p in t.Partitions!
            select (Key: (t.Topic, p), m.Id)
        ).ToLookup(r => r.Key, r => r.Id);
        List<(string Topic, int Partition)> known =
        [
            .. committed
                .Keys.Union(lags.Select(l => l.Key))
                .Union(readers.Select(r => r.Key))
                .Where(p => MaySee(call, p.Item1)),
        ];
        List<string> topics = [.. known.Select(p => p.Topic).Distinct()];
        var measured = await MeasuredTopics.AskAsync(call, topics, missing);
        var all = known.Union<(string Topic, int Partition)>(
            topics.SelectMany(t => measured.UnknownIn(t).Select(p => (t, p)))
        );
        var offsets = all.Select(p => new GroupOffset(
            p.Topic,
            p.Partition,
            committed.TryGetValue(p, out var offset) ? offset : null,
            measured.EndOf(p),
            // A leader leaves out a partition that has neither an offset nor records to read.
            lags[p].FirstOrDefault() ?? (measured.EndOf(p) is null || committed.ContainsKey(p) ? null : Lags.None),
            isShared ? null : readers[p].FirstOrDefault()
        ));
        return ListOrders.Offsets.PageOf(
            call,
            offsets,
            o => o.Topic,
            o => $"{o.Topic} {Paging.Key(o.Partition)}",
            missing
        );
    }

    internal static async Task<LagHistory> GetHistoryAsync(AdminCall call)
    {
        var (id, _, _) = await FindAsync(call);
        var (now, _) = await call.ReportsAsync(new ReportRequest(ReportKind.Groups, Group: id));
        List<string> topics = [.. TopicsOf(now)];
        if (topics.Count == 0 || !topics.TrueForAll(topic => MaySee(call, topic)))
        {
            // The history is a sum, from which a hidden topic cannot be left out. Without a topic it would read 0.
            return new LagHistory(History.StepSeconds, [], []);
        }

        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.LagHistory, Group: id));
        var history = MergedHistory.Lag(reports, call.Cluster.History.CoverageOf(topics));
        return new LagHistory(History.StepSeconds, history, missing);
    }

    internal static async Task<ChangeResult> DeleteAsync(AdminCall call)
    {
        var (id, coordinator, group) = await FindAsync(call);
        var about = $"The group {id}";
        ApiException.ThrowIf(group.Members.Count > 0 ? ErrorCode.NonEmptyGroup : ErrorCode.None, about);
        if (!call.DryRun)
        {
            var result = (
                await call.Kafka.AskAsync(new DeleteGroupsRequest { GroupsNames = [id] }, coordinator)
            ).Results[0];
            ApiException.ThrowIf(result.ErrorCode, about, result.ErrorMessage);
        }

        return call.Changed(
            about,
            FollowingGroup.MirrorOf(call.Image, id) is { } mirror
                ? $"deleted with its offsets. If the source of the mirror {mirror} has it, it follows anew"
                : "deleted with its offsets"
        );
    }

    private static async Task<DescribedGroup?> ClassicAsync(AdminCall call, string id, int node)
    {
        var group = (await call.Kafka.AskAsync(new DescribeGroupsRequest { Groups = [id] }, node)).Groups[0];
        return IsFound(id, group.ErrorCode, group.ErrorMessage) ? DescribedGroup.Of(group) : null;
    }

    private static async Task<DescribedGroup?> ConsumerAsync(AdminCall call, string id, int node)
    {
        var group = (await call.Kafka.AskAsync(new ConsumerGroupDescribeRequest { GroupIds = [id] }, node)).Groups[0];
        return IsFound(id, group.ErrorCode, group.ErrorMessage) ? DescribedGroup.Of(group) : null;
    }

    private static async Task<DescribedGroup?> ShareAsync(AdminCall call, string id, int node)
    {
        var group = (await call.Kafka.AskAsync(new ShareGroupDescribeRequest { GroupIds = [id] }, node)).Groups[0];
        return IsFound(id, group.ErrorCode, group.ErrorMessage) ? DescribedGroup.Of(group) : null;
    }

    private static bool IsFound(string id, ErrorCode error, string? message)
    {
        ApiException.ThrowIf(error == ErrorCode.GroupIdNotFound ? ErrorCode.None : error, $"The group {id}", message);
        return error == ErrorCode.None;
    }

    private static async Task<(string Id, int Coordinator, DescribedGroup Group)> FindAsync(AdminCall call)
    {
        var id = call.Name("group");
        var (coordinator, group) = await DescribeAsync(call, id);
        return (id, coordinator, group ?? throw ApiException.Of(ErrorCode.GroupIdNotFound, $"The group {id}"));
    }

    public static bool MaySee(AdminCall call, string topic) => call.May(AclOperation.Describe, Resource.Topic(topic));

    private static IEnumerable<string> TopicsOf(List<NodeReport> reports) =>
        reports.SelectMany(r => r.Groups!).SelectMany(g => g.Lags).Select(lag => lag.Topic).Distinct();

    private static GroupInfo InfoOf(
        AdminCall call,
        string id,
        string state,
        string type,
        int coordinator,
        IEnumerable<GroupReport> reports,
        MeasuredTopics measured
    )
    {
        var lags = reports.SelectMany(r => r.Lags).Where(l => MaySee(call, l.Topic)).ToList();
        List<string> topics = [.. lags.Select(l => l.Topic).Distinct().Order(StringComparer.Ordinal)];
        var unknown =
            lags.Count < reports.Sum(r => r.Lags.Count) ? "hidden_topics"
            : topics.Count == 0 ? "no_offsets"
            : null;
        return new GroupInfo(
            id,
            state,
            type.ToLowerInvariant(),
            coordinator,
            reports.Sum(r => r.Members),
            topics,
            Lags.WithUnknown(Lags.Sum(lags.Select(l => l.Lag)), topics.Sum(t => measured.UnknownIn(t).Count), unknown),
            []
        );
    }

    private static GroupInfo WithOperations(AdminCall call, GroupInfo group) =>
        group with
        {
            Operations = AdminCall.OperationNames(call.May(AclOperation.Describe, Resource.Group(group.Id))),
        };
}
