using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Diagnosis;
using FlyMQ.Admin.Routing;
using FlyMQ.Broker.Requests.Authorization;
using FlyMQ.Metadata;
using FlyMQ.Metadata.Acls;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Data;
using FlyMQ.Protocol.Messages.Transactions;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class TransactionRoutes
{
    public static void Map(IEndpointRouteBuilder api)
    {
        var describe = RouteRight.Each(AclOperation.Describe, AclResourceType.TransactionalId);
        api.MapGet("/transactions", ListAsync)
            .Declare(
                "Lists transactional ids",
                describe,
                [.. Paging.Parameters, new("state", "Only those in this state, such as Ongoing.")]
            );
        api.MapGet("/transactions/{id}", GetAsync)
            .Declare("Describes a transactional id", describe with { PathName = "id" });
        api.MapGet("/topics/{topic}/producers", ListProducersAsync)
            .Declare(
                "The producers that a topic's partitions remember",
                RouteRight.Topic(AclOperation.Read),
                Paging.Parameters
            );
        api.MapPost("/topics/{topic}/abort", AbortAsync)
            .WithName("abortTransaction")
            .Declare("Aborts a hanging transaction", RouteRight.Cluster(AclOperation.Alter));
    }

    internal static async Task<Page<TransactionInfo>> ListAsync(AdminCall call)
    {
        var (ids, missing) = await ListIdsAsync(
            call,
            new ListTransactionsRequest { StateFilters = call.Text("state") is { } state ? [state] : [] }
        );
        var page = call.PageOf(ids, t => t.Id, missing: missing);
        return new Page<TransactionInfo>(await DescribeAsync(call, page.Items), page.Next, page.Total, missing);
    }

    internal static Task<TransactionInfo> GetAsync(AdminCall call)
    {
        var id = call.Name("id");
        return call.Kafka.AskCoordinatorAsync(KafkaRequests.TransactionKey, id, async node =>
            (await DescribeAsync(call, [(id, node)])).FirstOrDefault()
            ?? throw ApiException.Of(ErrorCode.TransactionalIdNotFound, $"The transactional id {id}")
        );
    }

    internal static async Task<Page<ProducerInfo>> ListProducersAsync(AdminCall call)
    {
        var topic = await call.TopicAsync();
        var page = call.PageOf(
            await ProducersAsync(call, topic, asked: null),
            p => $"{p.State.ProducerId}",
            p => Paging.Key(p.Partition) + Paging.Key(p.State.ProducerId)
        );
        var (hanging, missing) = await HangingAsync(call, topic, page.Items);
        var isDecided = missing.Count == 0 && HiddenId(call) is null;
        return page.Map(
            p => new ProducerInfo(
                p.Partition,
                p.State.ProducerId,
                p.State.ProducerEpoch,
                p.State.LastSequence,
                p.State.LastTimestamp,
                p.Start,
                hanging.Contains(p)
            )
            {
                MayHang = p.Start is not null && !isDecided,
            },
            missing
        );
    }

    internal static async Task<ChangeResult> AbortAsync(AdminCall call, AbortTransaction body)
    {
        call.Require(AclOperation.Read, Resource.Topic(call.Name("topic")));
        if (HiddenId(call) is { } hidden)
        {
            call.Require(AclOperation.Describe, hidden);
        }

        var topic = await call.TopicAsync();
        var about = $"The transaction at offset {body.StartOffset} in partition {body.Partition} of {topic.Name}";
        var open = (await ProducersAsync(call, topic, [body.Partition])).Find(p => p.Start == body.StartOffset)
            ?? throw ApiException.Of(ErrorCode.ResourceNotFound, about);
        var (hanging, missing) = await HangingAsync(call, topic, [open]);
        if (hanging.Count == 0)
        {
            throw missing.Count > 0
                ? ApiException.Of(
                    ErrorCode.CoordinatorNotAvailable,
                    "",
                    $"{about} may belong to a coordinator that does not answer, on node {missing[0]}."
                )
                : ApiException.Of(
                    ErrorCode.InvalidTxnState,
                    "",
                    $"{about} does not hang. Its coordinator ends it, at the latest when its timeout is over. To end it sooner, start a producer with its transactional id."
                );
        }

        if (!call.DryRun)
        {
            var marker = new WriteTxnMarkersRequest.WritableTxnMarker
            {
                ProducerId = open.State.ProducerId,
                ProducerEpoch = (short)open.State.ProducerEpoch,
                CoordinatorEpoch = Math.Max(0, open.State.CoordinatorEpoch),
                TransactionResult = false,
                Topics = [new() { Name = topic.Name, PartitionIndexes = [body.Partition] }],
            };
            var leader = call.Kafka.ByLeader(topic, [body.Partition]).Single().Key;
            ApiException.ThrowIf(
                leader == PartitionImage.NoLeader ? ErrorCode.LeaderNotAvailable : ErrorCode.None,
                about
            );
            var response = await call.Kafka.AskAsync(new WriteTxnMarkersRequest { Markers = [marker] }, leader);
            ApiException.ThrowIf(response.Markers[0].Topics[0].Partitions[0].ErrorCode, about);
        }

        return call.Changed(about, "aborted");
    }

    /// <summary>The owners of open transactions by partition, as far as the user may see them. One that has ended is left out.</summary>
    /// <param name="starts">The first offset of a transaction in each of some partitions.</param>
    public static async Task<Dictionary<int, TransactionOwner>> OwnersAsync(
        AdminCall call,
        TopicImage topic,
        Dictionary<int, long> starts
    )
    {
        var open = (await ProducersAsync(call, topic, starts.Keys)).FindAll(p => p.Start == starts[p.Partition]);
        if (open.Count == 0)
        {
            return [];
        }

        var (ids, _) = await ListIdsAsync(
            call,
            new ListTransactionsRequest { ProducerIdFilters = [.. open.Select(p => p.State.ProducerId).Distinct()] }
        );
        var (known, (hanging, _)) = (await DescribeAsync(call, ids), await HangingAsync(call, topic, open));
        return open.ToDictionary(
            p => p.Partition,
            p =>
                hanging.Contains(p)
                    ? new TransactionOwner(p.State.ProducerId, Transaction: null, Hangs: true)
                    : new TransactionOwner(
                        p.State.ProducerId,
                        known.Find(t => t.ProducerId == p.State.ProducerId),
                        Hangs: false
                    )
        );
    }

    /// <summary>Nothing counts as hanging while a coordinator is missing, or if the user may not see all transactions.</summary>
    private static async Task<(List<Producer> Hanging, List<int> Missing)> HangingAsync(
        AdminCall call,
        TopicImage topic,
        IEnumerable<Producer> producers
    )
    {
        List<Producer> open = [.. producers.Where(p => p.Start is not null)];
        if (open.Count == 0 || HiddenId(call) is not null)
        {
            return ([], []);
        }

        var (ids, missing) = await ListIdsAsync(
            call,
            new ListTransactionsRequest { ProducerIdFilters = [.. open.Select(p => p.State.ProducerId).Distinct()] }
        );
        var known = await DescribeAsync(call, ids);
        // A coordinator that is ending a transaction may have told some partitions already, and lists only the others.
        open.RemoveAll(p =>
            known.Exists(t =>
                t.ProducerId == p.State.ProducerId
                && (
                    t.State.StartsWith("Prepare", StringComparison.Ordinal)
                    || t.Topics.Any(o => o.Topic == topic.Name && o.Partitions!.Contains(p.Partition))
                )
            )
        );
        if (open.Count == 0 || missing.Count > 0)
        {
            return ([], missing);
        }

        // A transaction may have ended between the two questions.
        var stillOpen = (await ProducersAsync(call, topic, open.Select(p => p.Partition)))
            .Select(p => (p.Partition, p.Start))
            .ToHashSet();
        return (open.FindAll(p => stillOpen.Contains((p.Partition, p.Start))), []);
    }

    /// <summary>A transactional id, or the beginning of some, that the user may not describe; null if there is none.</summary>
    private static Resource? HiddenId(AdminCall call) =>
        call
            .Image.Acls.Where(rule =>
                rule is { ResourceType: AclResourceType.TransactionalId, Permission: AclPermission.Deny }
            )
            .Select(rule => rule.ResourceName)
            .Prepend("*")
            .Select(name => (Resource?)Resource.TransactionalId(name))
            .FirstOrDefault(id => !call.May(AclOperation.Describe, id!.Value));

    private static async Task<(List<(string Id, int Node)> Ids, List<int> Missing)> ListIdsAsync(
        AdminCall call,
        ListTransactionsRequest request
    )
    {
        var (lists, missing) = await call.Kafka.AskEachAsync(request);
        if (lists.Exists(l => l.Response.UnknownStateFilters.Count > 0))
        {
            throw call.NotAccepted(
                "state",
                "Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort"
            );
        }

        var incomplete = lists.Where(l => l.Response.ErrorCode != ErrorCode.None).Select(l => l.Node);
        var ids = lists
            .SelectMany(l => l.Response.TransactionStates.Select(t => (t.TransactionalId, l.Node)))
            .DistinctBy(t => t.TransactionalId);
        return ([.. ids], [.. missing.Union(incomplete).Order()]);
    }

    /// <summary>An id that has expired since it was listed is left out.</summary>
    private static async Task<List<TransactionInfo>> DescribeAsync(
        AdminCall call,
        IEnumerable<(string Id, int Node)> ids
    )
    {
        List<TransactionInfo> described = [];
        foreach (var node in ids.GroupBy(t => t.Node, t => t.Id))
        {
            var response = await call.Kafka.AskAsync(
                new DescribeTransactionsRequest { TransactionalIds = [.. node] },
                node.Key
            );
            foreach (var t in response.TransactionStates.Where(t => t.ErrorCode != ErrorCode.TransactionalIdNotFound))
            {
                ApiException.ThrowIf(t.ErrorCode, $"The transactional id {t.TransactionalId}");
                var isOpen =
                    t.TransactionStartTimeMs >= 0
                    && t.TransactionState is "Ongoing" or "PrepareCommit" or "PrepareAbort";
                described.Add(
                    new TransactionInfo(
                        t.TransactionalId,
                        t.TransactionState,
                        node.Key,
                        t.ProducerId,
                        t.ProducerEpoch,
                        t.TransactionTimeoutMs,
                        isOpen ? DateTimeOffset.FromUnixTimeMilliseconds(t.TransactionStartTimeMs) : null,
                        t.Topics.ConvertAll(o => new TopicPartitions(o.Topic, o.Partitions))
                    )
                );
            }
        }

        return [.. described.OrderBy(t => t.Id, StringComparer.Ordinal)];
    }

    private static async Task<List<Producer>> ProducersAsync(AdminCall call, TopicImage topic, IEnumerable<int>? asked)
    {
        var partitions = await call.Kafka.AskLeadersAsync(topic, AskedPartitions.Of(topic, asked), async (node, led) =>
        {
            var response = await call.Kafka.AskAsync(
                new DescribeProducersRequest { Topics = [new() { Name = topic.Name, PartitionIndexes = led }] },
                node
            );
            return response.Topics[0].Partitions.Select(p => (p.PartitionIndex, p.ErrorCode, p.ActiveProducers));
        });
        return [.. partitions.SelectMany(p => p.Value.Select(state => new Producer(p.Key, state)))];
    }

    private sealed record Producer(int Partition, DescribeProducersResponse.ProducerState State)
    {
        public long? Start => State.CurrentTxnStartOffset < 0 ? null : State.CurrentTxnStartOffset;
    }
}
