using FlyMQ.Admin.Browsing;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Routing;
using FlyMQ.Metadata.Acls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace FlyMQ.Admin.Routes;

internal static class RecordRoutes
{
    private static readonly QueryParameter NewProducer = new(
        "new_producer",
        "The answer has a producer id for later batches.",
        "boolean"
    );

    public static void Map(IEndpointRouteBuilder api)
    {
        api.MapGet("/topics/{topic}/records", ReadAsync)
            .Declare("Reads, searches or follows records", RouteRight.Topic(AclOperation.Read), RecordQuery.Parameters);
        api.MapPost("/topics/{topic}/records", ProduceAsync)
            .Declare(
                "Produces records",
                new RouteInfo(RouteRight.Topic(AclOperation.Write), [.. RecordEncoder.Parameters, RecordProducer.Hash])
                {
                    TakesLargeBody = true,
                }
            );
        api.MapPost("/topics/{topic}/encode", EncodeAsync)
            .Declare(
                "Encodes records with a schema, and produces none",
                new RouteInfo(RouteRight.Topic(AclOperation.Write), RecordEncoder.Parameters) { TakesLargeBody = true }
            );
        api.MapGet("/topics/{topic}/batches", ReadBatchesAsync)
            .Produces<Stream>(contentType: AdminPaths.BatchesType)
            .Declare(
                "Reads record batches as they are stored",
                RouteRight.Topic(AclOperation.Read),
                BatchBrowser.Parameters
            );
        api.MapPost("/topics/{topic}/batches", ProduceBatchesAsync)
            .Accepts<Stream>(isOptional: true, AdminPaths.BatchesType)
            .Declare(
                "Produces record batches",
                new RouteInfo(RouteRight.Topic(AclOperation.Write), [NewProducer])
                {
                    TakesLargeBody = true,
                    TakesBatches = true,
                }
            );
        api.MapGet("/topics/{topic}/open-transactions", ListOpenTransactionsAsync)
            .Declare(
                "The transactions that hold records back",
                RouteRight.Topic(AclOperation.Read),
                [.. Paging.Parameters, RecordQuery.Partition]
            );
    }

    internal static async Task<RecordPage> ReadAsync(AdminCall call)
    {
        var topic = await call.TopicAsync();
        return await RecordBrowser.ReadAsync(call, topic, new RecordQuery(call, topic));
    }

    internal static async Task<ProduceResult> ProduceAsync(AdminCall call, ProduceRecords body)
    {
        var topic = await call.TopicAsync();
        var records = RecordEncoder.IsAskedFor(call)
            ? await new RecordEncoder(call).EncodeAllAsync(body.Records)
            : body.Records;
        return await new RecordProducer(call, topic, records).ProduceAsync();
    }

    internal static Task<EncodedRecords> EncodeAsync(AdminCall call, ProduceRecords body) =>
        new RecordEncoder(call).EncodeAsync(body.Records);

    internal static async Task ReadBatchesAsync(AdminCall call)
    {
        var topic = await call.TopicAsync();
        await new BatchBrowser(call, topic, new RecordQuery(call, topic)).AnswerAsync();
    }

    internal static async Task<ProducedBatches> ProduceBatchesAsync(AdminCall call)
    {
        var producer = new BatchProducer(call, await call.TopicAsync());
        var body = await BatchBody.ReadAsync(call);
        var id = call.Flag(NewProducer.Name) && !call.DryRun ? await producer.NewProducerIdAsync() : null;
        return new ProducedBatches(call.DryRun, await producer.ProduceAsync(body), producer.Limits) { ProducerId = id };
    }

    internal static async Task<Page<OpenTransactionInfo>> ListOpenTransactionsAsync(AdminCall call)
    {
        var topic = await call.TopicAsync();
        var offline = RecordBrowser.OfflineOf(call, topic);
        var asked = AskedPartitions.Of(topic, RecordQuery.PartitionsIn(call)).ToLookup(offline.Contains);
        var open = await new OpenTransactions(call, topic).FindAsync([.. asked[false]]);
        return call.PageOf(open, t => t.TransactionalId ?? "", t => Paging.Key(t.Partition)) with
        {
            MissingNodes = [.. asked[true].SelectMany(p => topic.Partitions[p].Replicas).Distinct().Order()],
        };
    }
}
