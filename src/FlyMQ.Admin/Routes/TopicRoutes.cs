using FlyMQ.Admin.Browsing;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Metadata.Configs;
using FlyMQ.Partitions;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Topics;
using FlyMQ.Security.Audit.Reading;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class TopicRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var (describe, delete) = (RouteRight.Topic(AclOperation.Describe), RouteRight.Topic(AclOperation.Delete));
        api.MapGet("/topics", ListAsync)
            .Declare(
                "Lists topics",
                RouteRight.Each(AclOperation.Describe, AclResourceType.Topic),
                [
                    .. Paging.Parameters,
                    .. ListOrders.Topics.Parameters,
                    new("internal", "Includes the broker's own topics.", "boolean"),
                    new("tiered", "Only tiered topics.", "boolean"),
                ]
            );
        api.MapPost("/topics", CreateAsync)
            .WithName("createTopic")
            .Declare("Creates a topic", RouteRight.Each(AclOperation.Create, AclResourceType.Topic));
        api.MapGet("/topics/{topic}", GetAsync).Declare("Describes a topic", describe);
        api.MapDelete("/topics/{topic}", DeleteAsync).Declare("Deletes a topic", delete with { OrOnCluster = true });
        api.MapGet("/topics/{topic}/partitions", ListPartitionsAsync)
            .Declare(
                "Lists a topic's partitions",
                describe,
                [.. Paging.Parameters, .. ListOrders.Partitions.Parameters]
            );
        api.MapGet("/topics/{topic}/history", GetHistoryAsync)
            .Declare("A topic's traffic during the last hour", describe);
        api.MapPost("/topics/{topic}/partitions", AddPartitionsAsync)
            .Declare("Adds partitions", RouteRight.Topic(AclOperation.Alter));
        api.MapPost("/topics/{topic}/purge", PurgeAsync).Declare("Deletes records", delete);
    }

    /// <summary>The leaders' figures of the partitions of some topics.</summary>
    public static async Task<(ILookup<string, TopicReport> Reports, List<int> Missing)> ReportsAsync(
        AdminCall call,
        IEnumerable<string> topics
    )
    {
        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.Topics, [.. topics]));
        return (reports.SelectMany(r => r.Topics!).ToLookup(t => t.Name), missing);
    }

    /// <summary>While a leadership moves, two nodes may report one partition.</summary>
    public static Dictionary<int, PartitionReport> ByPartition(IEnumerable<TopicReport> reports) =>
        reports
            .SelectMany(r => r.Partitions)
            .GroupBy(p => p.Partition)
            .ToDictionary(p => p.Key, p => p.MaxBy(r => r.End));

    internal static async Task<Page<TopicInfo>> ListAsync(AdminCall call)
    {
        await call.CatchUpAsync();
        var (showsInternal, onlyTiered) = (call.Flag("internal"), call.Flag("tiered"));
        var visible = call.Image.Topics.Values.Where(t =>
            (showsInternal || !t.IsInternal)
            && !(onlyTiered && t.Pointers.IsEmpty)
            && call.May(AclOperation.Describe, Resource.Topic(t.Name))
        );
        if (!ListOrders.Topics.IsUsual(call))
        {
            List<TopicImage> topics = [.. visible];
            var (all, silent) = await ReportsAsync(call, topics.Select(t => t.Name));
            var infos = topics.Select(t => InfoOf(call, t, all[t.Name], silent));
            return ListOrders.Topics.PageOf(call, infos, t => t.Name, t => t.Name, silent);
        }

        var page = call.PageOf(visible, t => t.Name);
        var (reports, missing) = await ReportsAsync(call, page.Items.Select(t => t.Name));
        return page.Map(t => InfoOf(call, t, reports[t.Name], missing), missing);
    }

    internal static async Task<TopicInfo> GetAsync(AdminCall call)
    {
        var topic = await call.TopicAsync();
        var (reports, missing) = await ReportsAsync(call, [topic.Name]);
        return InfoOf(call, topic, reports[topic.Name], missing);
    }

    internal static async Task<Page<PartitionInfo>> ListPartitionsAsync(AdminCall call)
    {
        var topic = await call.TopicAsync();
        var (reports, missing) = await ReportsAsync(call, [topic.Name]);
        var led = ByPartition(reports[topic.Name]);
        var partitions = AskedPartitions
            .Of(topic, null)
            .Select(index =>
            {
                var (p, report) = (
                    topic.Partitions[index],
                    led.TryGetValue(index, out var found) ? found : (PartitionReport?)null
                );
                return new PartitionInfo(
                    index,
                    p.HasLeader ? p.Leader : null,
                    p.LeaderEpoch.Value,
                    [.. p.Replicas],
                    [.. p.Isr],
                    report?.Start,
                    report?.End,
                    report?.Bytes
                )
                {
                    Records = report?.Records,
                    RemoteBytes = topic.PointerOrNull(index)?.Bytes,
                    LocalStartOffset = report?.Tier?.LocalStart,
                    TieredEndOffset = topic.PointerOrNull(index)?.End.Value,
                    UploadLagBytes = report?.Tier?.LagBytes,
                    UploadLagSeconds = report?.Tier?.LagMs / 1000.0,
                };
            });
        return ListOrders.Partitions.PageOf(
            call,
            partitions,
            p => $"{p.Partition}",
            p => Paging.Key(p.Partition),
            missing
        );
    }

    internal static async Task<Overview> GetHistoryAsync(AdminCall call)
    {
        var topic = await call.TopicAsync();
        var (reports, missing) = await call.ReportsAsync(new ReportRequest(ReportKind.TopicTraffic, [topic.Name]));
        var history = MergedHistory.Traffic(reports, call.Cluster.History.CoverageOf([]));
        return new Overview(History.StepSeconds, history, missing);
    }

    internal static async Task<CreatedTopic> CreateAsync(AdminCall call, CreateTopic body)
    {
        ConfigRoutes.RefuseKeysOfQueues(body.Configs?.Keys ?? []);
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = body.Name,
            NumPartitions = body.Partitions ?? -1,
            ReplicationFactor = body.ReplicationFactor ?? -1,
            Configs =
            [
                .. body.Configs?.Select(c => new CreateTopicsRequest.CreatableTopicConfig
                {
                    Name = c.Key,
                    Value = c.Value is null ? null : Quantities.InUnitOf(c.Key, c.Value),
                })
                    ?? [],
            ],
        };
        var request = new CreateTopicsRequest
        {
            Topics = [topic],
            ValidateOnly = call.DryRun,
            TimeoutMs = KafkaRequests.TimeoutMs,
        };
        var result = (await call.Kafka.AskAsync(request)).Topics[0];
        if (result.ErrorCode == ErrorCode.TopicAuthorizationFailed)
        {
            throw call.Denied(AclOperation.Create, Resource.Topic(body.Name));
        }

        ApiException.ThrowIf(result.ErrorCode, $"The topic {body.Name}", result.ErrorMessage);
        // Kafka tells these numbers only to a user who may read the topic's configuration.
        var made = call.DryRun ? null : call.Image.TopicOrNull(body.Name);
        return new CreatedTopic(
            call.DryRun,
            body.Name,
            made?.Partitions.Length ?? body.Partitions ?? result.NumPartitions,
            made?.Partitions[0].Replicas.Length ?? body.ReplicationFactor ?? result.ReplicationFactor
        );
    }

    internal static async Task<ChangeResult> DeleteAsync(AdminCall call)
    {
        var topic = await call.TopicAsync();
        var about = $"The topic {topic.Name}";
        if (call.DryRun)
        {
            ApiException.ThrowIf(
                call.Settings.Topics.AllowDelete ? ErrorCode.None : ErrorCode.TopicDeletionDisabled,
                about
            );
        }
        else
        {
            var request = new DeleteTopicsRequest
            {
                Topics = [new() { Name = topic.Name }],
                TimeoutMs = KafkaRequests.TimeoutMs,
            };
            var result = (await call.Kafka.AskAsync(request)).Responses[0];
            ApiException.ThrowIf(result.ErrorCode, about, result.ErrorMessage);
        }

        var wayBack = BackupRoute.WayBack(call, topic, isPurge: false);
        return call.Changed(about, wayBack is null ? "deleted with all its records" : $"deleted. {wayBack}");
    }

    internal static async Task<ChangeResult> AddPartitionsAsync(AdminCall call, AddPartitions body)
    {
        var topic = await call.TopicAsync();
        var request = new CreatePartitionsRequest
        {
            Topics = [new() { Name = topic.Name, Count = body.Count }],
            ValidateOnly = call.DryRun,
            TimeoutMs = KafkaRequests.TimeoutMs,
        };
        var result = (await call.Kafka.AskAsync(request)).Results[0];
        ApiException.ThrowIf(result.ErrorCode, $"The topic {topic.Name}", result.ErrorMessage);
        return call.Changed(
            $"The topic {topic.Name}",
            $"grown from {topic.Partitions.Length} to {body.Count} partitions"
        );
    }

    internal static async Task<PurgeResult> PurgeAsync(AdminCall call, PurgeTopic body)
    {
        if (body is { BeforeOffset: < 0 } or { BeforeOffset: not null, BeforeTime: not null })
        {
            throw ApiException.Bad("Give before_offset (0 or more) or before_time, or neither to delete all records.");
        }

        var topic = await call.TopicAsync();
        if (topic.IsInternal || !call.Node.Configs.TopicConfig(call.Image, topic).Delete)
        {
            throw topic.IsInternal
                ? ApiException.Of(
                    ErrorCode.InvalidTopicException,
                    "",
                    $"The topic {topic.Name} is the broker's own, and cannot be purged."
                )
                : ApiException.Of(
                    ErrorCode.PolicyViolation,
                    "",
                    $"The topic {topic.Name} cannot be purged, because its cleanup.policy lacks delete."
                );
        }

        var partitions = AskedPartitions.Of(topic, body.Partitions);
        var starts = await call.Kafka.OffsetsAsync(topic, partitions, ListOffsetsTimestamp.Earliest);
        var ends = await call.Kafka.OffsetsAsync(topic, partitions, ListOffsetsTimestamp.Latest);
        foreach (var partition in partitions.Where(p => body.BeforeOffset > ends[p]))
        {
            var end = $"{KafkaRequests.About(topic, partition)} ends at offset {ends[partition]}";
            throw ApiException.Of(
                ErrorCode.OffsetOutOfRange,
                "",
                $"{end}, before {body.BeforeOffset}. Nothing was deleted."
            );
        }

        if (topic.Mirror is { IsPromoting: false } mark)
        {
            var message =
                $"The topic is a copy that the mirror '{mark.Mirror}' writes. Delete the records at the source.";
            throw ApiException.Of(ErrorCode.PolicyViolation, "", message);
        }

        var wanted = body.BeforeTime is { } time ? await call.Kafka.OffsetsAtAsync(topic, ends, time) : ends;
        var cuts = partitions.ToDictionary(
            p => p,
            p => Math.Max(starts[p], Math.Min(wanted[p], body.BeforeOffset ?? long.MaxValue))
        );
        var records = await RecordCounts.SumAsync(
            call,
            partitions.Select(p => new RecordRange(topic.Name, p, starts[p], cuts[p]))
        );
        var leftOut = body.BeforeTime is { } limit
            ? await OlderRecords.DescribeAsync(call, topic, cuts, ends, limit)
            : null;
        string? backedUpAt = null;
        if (!call.DryRun)
        {
            backedUpAt = await BackupRoute.BeforePurgeAsync(call, topic.Id, cuts);
            cuts = await DeleteRecordsAsync(call, topic, cuts);
        }

        var purged = partitions.ConvertAll(p => new PurgedPartition(p, starts[p], cuts[p]));
        var before = body is { BeforeOffset: null, BeforeTime: null }
            ? null
            : new WrittenPosition(null, body.BeforeOffset, body.BeforeTime);
        return new PurgeResult(call.DryRun, records.Records, purged)
        {
            UpperBound = records.IsUpperBound,
            LeftOut = leftOut,
            Unchanged = purged.TrueForAll(p => p.NewStartOffset == p.OldStartOffset),
            Understood = Understood.Purge(before?.Describe(call.Now)),
            WayBack = BackupRoute.WayBack(call, topic, isPurge: true, backedUpAt) is { } wayBack ? $"{wayBack}." : null,
        };
    }

    private static Task<Dictionary<int, long>> DeleteRecordsAsync(
        AdminCall call,
        TopicImage topic,
        Dictionary<int, long> cuts
    ) => call.Kafka.AskLeadersAsync(topic, cuts.Keys, async (node, led) =>
        {
            var partitions = led.ConvertAll(p => new DeleteRecordsRequest.DeleteRecordsPartition
            {
                PartitionIndex = p,
                Offset = cuts[p],
            });
            var request = new DeleteRecordsRequest
            {
                Topics = [new() { Name = topic.Name, Partitions = partitions }],
                TimeoutMs = KafkaRequests.TimeoutMs,
            };
            return (await call.Kafka.AskAsync(request, node))
                .Topics[0]
                .Partitions.Select(p => (p.PartitionIndex, p.ErrorCode, p.LowWatermark));
        });

    private static TopicInfo InfoOf(
        AdminCall call,
        TopicImage topic,
        IEnumerable<TopicReport> reports,
        List<int> missing
    )
    {
        var faults = PartitionFaults.Of(topic.Partitions, missing);
        var led = ByPartition(reports).Values;
        var isWhole = led.Count >= topic.Partitions.Length;
        return new TopicInfo(
            topic.Name,
            KafkaUuid.ToText(topic.Id),
            topic.IsInternal,
            topic.Partitions.Length,
            topic.Partitions[0].ReplicationFactor,
            faults.UnderReplicated,
            faults.Offline,
            isWhole ? led.Sum(p => p.Records) : null,
            isWhole ? led.Sum(p => p.Bytes) : null,
            isWhole ? reports.Aggregate((long?)0, (sum, r) => sum + r.RecordsIn) : null,
            AdminCall.OperationNames(call.May(AclOperation.Describe, Resource.Topic(topic.Name)))
        )
        {
            PartitionsWithLeaderDown = faults.LeaderDown,
            PartitionsWithReplicaDown = faults.ReplicaDown,
            RecordsPerSecond = isWhole ? reports.Aggregate((double?)0, (sum, r) => sum + r.RecordsPerSecond) : null,
            RemoteBytes = topic.Pointers.IsEmpty ? null : topic.Pointers.Sum(pointer => pointer.Bytes),
            UploadLagBytes = isWhole && !topic.Pointers.IsEmpty ? led.Sum(p => p.Tier?.LagBytes) : null,
            UploadLagSeconds = isWhole ? led.Max(p => p.Tier?.LagMs) / 1000.0 : null,
            Compacted = call.May(AclOperation.DescribeConfigs, Resource.Topic(topic.Name))
                ? call.Node.Configs.TopicConfig(call.Image, topic).Compact
                : null,
            Mirror = topic.Mirror?.Mirror,
            HeldRecords = topic.HeldRecords,
        };
    }
}
