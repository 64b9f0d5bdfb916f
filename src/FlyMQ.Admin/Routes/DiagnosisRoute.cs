using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Diagnosis;
using FlyMQ.Admin.Nodes;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Coordination.Groups;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;

namespace FlyMQ.Admin.Routes;

/// <summary>Collects the facts about a group from its coordinator and its partitions' replicas, for <see cref="LagDiagnosis"/>.</summary>
internal static class DiagnosisRoute
{
    internal static async Task<GroupDiagnosis> GetAsync(AdminCall call)
    {
        var id = call.Name("group");
        GroupFacts facts;
        var shard = call.Cluster.Backend.ShardOf(id);
        if (
            shard is not null
            && call.Image.TopicOrNull(TopicNames.ConsumerOffsets)?.PartitionOrNull(shard.Value) is { HasLeader: false }
        )
        {
            return WithoutCoordinator();
        }

        try
        {
            facts = await FactsAsync(call, id);
        }
        catch (ApiException error) when (error.IsTransient && shard is not null)
        {
            // Its leader does not answer, or cannot load it.
            return WithoutCoordinator();
        }

        return await LookCloserAsync(call, facts);

        GroupDiagnosis WithoutCoordinator() =>
            LagDiagnosis.WithoutCoordinator(id, OfflineOf(call.Image, TopicNames.ConsumerOffsets, shard.Value));
    }

    private static async Task<GroupDiagnosis> LookCloserAsync(AdminCall call, GroupFacts facts)
    {
        // A first look says which partitions are worth more requests.
        Dictionary<(string, int), PartitionFacts> closer = [];
        var findings = LagDiagnosis.Of(facts).Causes;
        foreach (var p in facts.Partitions.Where(p => findings.Any(f => IsAbout(f, p) && f.Reason == "hot_partition")))
        {
            if (ReadableTopic(call, p) is { } topic && topic.Partitions[p.Log.Partition].HasLeader)
            {
                closer[KeyOf(p)] = p with { TopKey = await OrNullAsync(KeySample.TakeAsync(call, topic, p.Log)) };
            }
        }

        foreach (
            var held in facts
                .Partitions.Where(p => p is { IsBehind: true, IsAtOpenTransaction: true })
                .GroupBy(p => p.Log.Topic)
        )
        {
            if (ReadableTopic(call, held.First()) is { } topic)
            {
                var starts = held.ToDictionary(p => p.Log.Partition, p => p.Log.OpenOffset!.Value);
                var owners = await OrNullAsync(TransactionRoutes.OwnersAsync(call, topic, starts)!);
                foreach (var p in held)
                {
                    closer[KeyOf(p)] = p with { Transaction = owners?.GetValueOrDefault(p.Log.Partition) };
                }
            }
        }

        return LagDiagnosis.Of(
            facts with
            {
                Partitions = [.. facts.Partitions.Select(p => closer.GetValueOrDefault(KeyOf(p), p))],
            }
        );
    }

    /// <summary>The cause is known without such a detail, so a leader that fails must not take the answer away.</summary>
    private static async Task<T?> OrNullAsync<T>(Task<T?> detail)
        where T : class
    {
        try
        {
            return await detail;
        }
        catch (ApiException error) when (error.Problem.Status >= 500)
        {
            return null;
        }
    }

    private static async Task<GroupFacts> FactsAsync(AdminCall call, string id)
    {
        var (coordinator, described) = await GroupRoutes.DescribeAsync(call, id);
        var group = described ?? throw ApiException.Of(ErrorCode.GroupIdNotFound, $"The group {id}");
        var report = await call.Cluster.ReportAsync(
            coordinator,
            new(ReportKind.GroupActivity, Group: id),
            call.Aborted
        );
        var activity = report?.Activity ?? throw ApiException.Of(ErrorCode.CoordinatorNotAvailable, $"The group {id}");
        var (members, readers) = MembersOf(group.Members, activity);
        var offsets = activity.Offsets.ToDictionary(o => (o.Topic, o.Partition), o => (OffsetActivity?)o);
        var queue =
            group.Type == DescribedGroup.Share ? await QueueRoutes.FactsAsync(call, id, coordinator, group) : null;
        var places = queue?.Partitions.ToDictionary(p => (p.Topic, p.Partition)) ?? [];
        var topics = offsets
            .Keys.Concat(readers.Keys)
            .Concat(places.Keys)
            .Select(p => p.Topic)
            // Members that have gone before the first commit are known only to the partitions' leaders.
            .Concat(queue is null && offsets.Count + readers.Count == 0 ? await GroupRoutes.TopicsAsync(call, id) : [])
            .Distinct()
            .Order(StringComparer.Ordinal)
            .Select(name => call.Image.TopicOrNull(name))
            .OfType<TopicImage>()
            .ToLookup(topic => (bool)call.May(AclOperation.Describe, Resource.Topic(topic.Name)));

        var (reports, missing) = await call.ReportsAsync(
            new ReportRequest(ReportKind.GroupReading, [.. topics[true].Select(topic => topic.Name)], id)
        );
        // While a leadership moves, two nodes may report one partition.
        var led = reports.SelectMany(r => r.Reading!.Partitions).ToLookup(p => (p.Topic, p.Partition));
        var fetches = reports.SelectMany(r => r.Reading!.Fetches).ToLookup(f => (f.Topic, f.Partition));
        var keys = topics[true]
            .SelectMany(topic =>
                Enumerable.Range(0, topic.Partitions.Length).Select(p => (Topic: topic.Name, Partition: p))
            )
            .ToLookup(led.Contains);
        return new GroupFacts(
            id,
            call.Node.Time.GetUtcNow(),
            activity,
            group.Assignor,
            members,
            [
                .. keys[true]
                    .Select(key => new PartitionFacts(
                        led[key].MaxBy(p => p.End)!,
                        offsets.GetValueOrDefault(key),
                        readers.GetValueOrDefault(key),
                        fetches[key].MinBy(f => f.IdleSeconds)
                    ))
                    .Select(p =>
                        queue is null
                            ? p
                            : QueueDiagnosis.AsOfConsumer(
                                p,
                                places.GetValueOrDefault(KeyOf(p)),
                                queue.Rules.ReadsCommitted
                            )
                    ),
            ],
            [.. keys[false].Select(key => OfflineOf(call.Image, key.Topic, key.Partition))]
        )
        {
            IsConsumerGroup = group.Type == DescribedGroup.Consumer,
            Queue = queue,
            HasHiddenTopics = topics.Contains(false) || queue is { HasHiddenTopics: true },
            ShowsQuotas = call.May(AclOperation.DescribeConfigs, Resource.Cluster),
            MissingNodes = missing,
        };
    }

    /// <summary>A member that has left between the two questions to the coordinator is left out.</summary>
    private static (
        List<MemberFacts> Members,
        Dictionary<(string Topic, int Partition), MemberFacts> Readers
    ) MembersOf(List<MemberInfo> described, GroupActivity activity)
    {
        var known = described.ToDictionary(member => member.Id);
        List<MemberFacts> members = [];
        Dictionary<(string, int), MemberFacts> readers = [];
        foreach (var member in activity.Members)
        {
            var info = known.GetValueOrDefault(member.Id);
            var facts = new MemberFacts(
                info is null ? member.Id : Phrases.Consumer(info.InstanceId ?? info.ClientId, info.Host),
                member
            );
            members.Add(facts);
            foreach (var topic in info?.Assignment ?? [])
            {
                foreach (var partition in topic.Partitions!)
                {
                    readers[(topic.Topic, partition)] = facts;
                }
            }
        }

        return (members, readers);
    }

    private static OfflinePartition OfflineOf(ClusterImage image, string topic, int index) =>
        new(
            topic,
            index,
            image.TopicOrNull(topic)?.PartitionOrNull(index) switch
            {
                null => "has just been deleted.",
                { HasLeader: true } led => $"waits for its leader, node {led.Leader}, which does not answer for it.",
                var partition => PartitionProblems.WaitOf(image, partition),
            }
        );

    private static (string, int) KeyOf(PartitionFacts p) => (p.Log.Topic, p.Log.Partition);

    private static bool IsAbout(Finding finding, PartitionFacts p) =>
        finding.Record is { } record && (record.Topic, record.Partition) == KeyOf(p);

    private static TopicImage? ReadableTopic(AdminCall call, PartitionFacts p) =>
        call.May(AclOperation.Read, Resource.Topic(p.Log.Topic)) ? call.Image.TopicOrNull(p.Log.Topic) : null;
}
