using FlyMQ.Admin.Contracts;
using FlyMQ.Broker;
using FlyMQ.Broker.Apis.Cluster;
using FlyMQ.Broker.Consumption;
using FlyMQ.Broker.Requests;
using FlyMQ.Coordination.Groups;
using FlyMQ.Mirroring.Control;
using FlyMQ.Observability.Health;
using FlyMQ.Observability.Process;
using FlyMQ.Records;
using FlyMQ.ShareGroups.Reports;
using FlyMQ.Storage;
using FlyMQ.Tiering;
using FlyMQ.Tiering.Adopting;

namespace FlyMQ.Admin.Nodes;

/// <summary>Collects the figures of this node.</summary>
internal sealed class NodeReporter(
    AdminBackend backend,
    AdminFeatures features,
    BrokerWatch watch,
    History history,
    TrailChecker? trail
)
{
    private readonly long _startedAt = backend.Node.Time.GetTimestamp();

    private readonly QueueReporter _queues = new(backend, features.Sharing);

    private int Node => backend.Node.NodeId;

    public async Task<NodeReport> ReportAsync(ReportRequest request, CancellationToken aborted) =>
        request.Kind switch
        {
            ReportKind.Status => new(Node, Status: Status()),
            ReportKind.Traffic => new(Node, Traffic: history.Traffic()),
            ReportKind.Topics => new(Node, Topics: [.. request.Topics!.Select(Topic)]),
            ReportKind.Groups => new(Node, Groups: await GroupsAsync(request.Group, aborted)),
            ReportKind.LagHistory => new(Node, LagHistory: history.LagOf(request.Group!)),
            ReportKind.Clients => new(Node, Clients: [.. backend.Clients.Select(Client)]),
            ReportKind.SlowRequests => new(Node, SlowRequests: [.. backend.Broker.SlowRequests.Slowest().Select(Slow)]),
            ReportKind.Trail => new(Node, Trail: trail is null ? null : await trail.CheckAsync(Node, aborted)),
            ReportKind.TopicTraffic => new(Node, Traffic: TrafficOf(request.Topics![0])),
            ReportKind.GroupActivity => new(Node, Activity: await backend.ActivityAsync(request.Group!, aborted)),
            ReportKind.GroupReading => new(
                Node,
                Reading: await backend.ReadingAsync(request.Group!, request.Topics!, aborted)
            ),
            ReportKind.QueuePlaces => new(Node, Places: await _queues.PlacesAsync(request.Group!, aborted)),
            ReportKind.LedQueue => new(
                Node,
                Queue: QueueReadings.OfLed(features.Sharing, request.Group!, request.Queue!)
            ),
            ReportKind.StoredQueue => new(
                Node,
                Queue: await _queues.StoredAsync(request.Group!, request.Queue!, aborted)
            ),
            ReportKind.Mirror => new(Node, Mirror: MirrorReports.Of(features.Mirrors, request.Mirror!, request.Topics)),
            ReportKind.MirroredTransactions => new(
                Node,
                Mirror: await Task.Run(
                    () => MirrorReports.Of(features.Mirrors, request.Mirror!, null, readsLogs: true),
                    aborted
                )
            ),
            ReportKind.MirroredOffsets => new(
                Node,
                Commits: await features.Mirrors.Groups.CommitAsync(request.Offsets!, aborted)
            ),
            ReportKind.Adoption => new(Node, Survey: await SurveyAsync(request.Catalog!, aborted)),
            ReportKind.RecordCounts => new(Node, Counts: [.. request.Ranges!.Select(RecordsIn)]),
            _ => throw new InvalidDataException($"Reports of kind {request.Kind} are unknown."),
        };

    private async Task<SurveyReport> SurveyAsync(string key, CancellationToken aborted)
    {
        // The partitions have to know of a hold that was committed just before.
        await backend.Node.Metadata.ReadBarrierAsync(aborted);
        await backend.Local.WaitForAsync(backend.Node.Metadata.Image.Version, aborted);
        try
        {
            return features.Tiering.Tiers is not { } tiers ? new([])
                : await StrangersCatalog.FindAsync(tiers) is { } catalog && catalog.Key == key
                    ? new(await ReplicaSurvey.RunAsync(tiers, catalog.Image))
                : new([], $"Its bucket lacks {key}, or the other cluster still runs and has written a newer one.");
        }
        catch (IOException e)
        {
            return new([], e.Message);
        }
    }

    private RecordCount? RecordsIn(RecordRange range)
    {
        if (
            backend.Broker.Partitions.Find(range.Topic, range.Partition)
            is not { View: { IsLeader: true } view } partition
        )
        {
            return null;
        }

        var (from, to) = (
            Offset.Max(new(range.From), view.LogStartOffset),
            Offset.Min(new(range.To), view.HighWatermark)
        );
        if (from >= to)
        {
            return new RecordCount(0, IsUpperBound: false);
        }

        var (skipped, isExact) = partition.LeastSkippedBetween(from, to);
        // A restored manifest may know only some of the markers and aborted records.
        var isRestored = from < backend.Node.Metadata.Image.PointerOrNull(partition.Id)?.RestoredEnd;
        var records = Math.Max(0, to - from - skipped);
        return new RecordCount(records, records > 0 && (isRestored || !isExact));
    }

    private NodeStatus Status()
    {
        var parts = backend.Node;
        var (total, free) = new DataFolderSpace(parts.DataDir).Measure();
        return new NodeStatus(
            ProductVersion.Text,
            Math.Round(parts.Time.GetElapsedTime(_startedAt).TotalSeconds),
            parts.Metadata.Image.Version,
            Environment.WorkingSet,
            backend.Broker.ActiveConnections,
            new DiskInfo(parts.DataDir, total, free, backend.Broker.Partitions.Each().Sum(p => p.Log.SizeInBytes)),
            [
                .. watch.Judge?.Invoke().Problems.Select(p => new HealthProblem(Node, p.Reason, p.Message, p.Severe))
                    ?? [],
            ],
            (parts.Logs as LogStore)?.FreeBytesNeeded ?? 0
        );
    }

    private TopicReport Topic(string name)
    {
        if (backend.Node.Metadata.Image.TopicOrNull(name) is not { } topic)
        {
            return new TopicReport(name, 0, []);
        }

        var partitions = backend.Broker.Partitions;
        var traffic = partitions.Traffic.Find(topic.Id);
        List<PartitionReport> led = [];
        for (var i = 0; i < topic.Partitions.Length; i++)
        {
            if (partitions.Find(name, i) is { View: { IsLeader: true } view } partition)
            {
                led.Add(
                    new PartitionReport(
                        i,
                        view.LogStartOffset.Value,
                        view.HighWatermark.Value,
                        partition.Log.SizeInBytes,
                        view.HighWatermark
                            - view.LogStartOffset
                            - partition.SkippedBetween(view.LogStartOffset, view.HighWatermark),
                        partition.Remote is TieredLog log
                            ? new TierReport(view.LocalStartOffset.Value, log.LagBytes, log.LagMs)
                            : null
                    )
                );
            }
        }

        return traffic == partitions.Traffic.Other
            ? new TopicReport(name, RecordsIn: null, led)
            : new TopicReport(name, traffic?.RecordsProduced ?? 0, led, history.RateOf(topic.Id));
    }

    // Nothing is known of a topic that the metrics count together with others.
    private IReadOnlyList<TrafficSample> TrafficOf(string name)
    {
        var traffic = backend.Broker.Partitions.Traffic;
        return backend.Node.Metadata.Image.TopicOrNull(name) is { } topic && traffic.Find(topic.Id) != traffic.Other
            ? history.TrafficOf(topic.Id)
            : [];
    }

    private async Task<List<GroupReport>> GroupsAsync(string? only, CancellationToken aborted)
    {
        var (own, snapshot) = await backend.GroupsAsync(aborted);
        var measured = snapshot.Groups.Where(g => (only ?? g.Group) == g.Group && g.Partitions.Count > 0);
        return
        [
            .. measured.Select(g => new GroupReport(g.Group, Members: 0, only is null ? ByTopic(g) : ByPartition(g))),
            .. from g in own
            where (only ?? g.GroupId) == g.GroupId
            select new GroupReport(g.GroupId, g.Members, [.. TopicsOf(g).Select(t => new LagReport(t, Lags.None))]),
        ];
    }

    // The coordinator names them, because no leader tells of a topic that is offline.
    private IEnumerable<string> TopicsOf(GroupFigures group) =>
        group
            .Committed.DistinctBy(c => (c.Topic, c.TopicId))
            .Where(c =>
                backend.Node.Metadata.Image.TopicOrNull(c.Topic) is { } topic
                && (c.TopicId == Guid.Empty || c.TopicId == topic.Id)
            )
            .Select(c => c.Topic)
            .Union(group.Uncommitted.Select(u => u.Topic));

    private static List<LagReport> ByTopic(GroupLag group) =>
        [
            .. group
                .Partitions.GroupBy(p => p.Partition.Topic)
                .Select(t => new LagReport(t.Key, Lags.Sum(t.Select(Lags.Of)))),
        ];

    private static List<LagReport> ByPartition(GroupLag group) =>
        [.. group.Partitions.Select(p => new LagReport(p.Partition.Topic, Lags.Of(p), p.Partition.Id.Partition))];

    private ClientConnectionInfo Client(ClientInfo client) =>
        new(
            Node,
            client.ConnectionId,
            client.Listener,
            client.Remote.ToString(),
            client.Principal.Name,
            client.ClientId,
            $"{client.SoftwareName} {client.SoftwareVersion}"
        );

    private SlowRequestInfo Slow(SlowRequest request) =>
        new(
            Node,
            request.At,
            request.Api,
            request.Version,
            request.Bytes,
            request.Took.TotalMilliseconds,
            [
                .. from stage in Enum.GetValues<RequestStage>()
                where request.Times[stage] > TimeSpan.Zero
                select new StageTime(stage.Label(), request.Times[stage].TotalMilliseconds),
            ],
            request.ClientId,
            request.ClientAddress,
            request.ClientSoftware,
            request.Topic,
            request.Error,
            request.TraceId
        );
}
