using System.CommandLine;
using FlyMQ.Load;
using FlyMQ.Load.Cluster;
using FlyMQ.Load.Compare;

var bootstrap = new Option<string>("--bootstrap") { DefaultValueFactory = _ => "127.0.0.1:9092", Description = "host:port of a broker, or USER:PASSWORD@host:port" };
var topic = new Option<string>("--topic") { DefaultValueFactory = _ => "load", Description = "Created when it is not there" };
var partitions = new Option<int>("--partitions") { DefaultValueFactory = _ => 1 };
var perRequest = new Option<int>("--partitions-per-request") { DefaultValueFactory = _ => 1 };
var connections = new Option<int>("--connections") { DefaultValueFactory = _ => 1 };
var inFlight = new Option<int>("--in-flight") { DefaultValueFactory = _ => 5, Description = "Requests of a connection that wait for their answer" };
var acks = new Option<short>("--acks") { DefaultValueFactory = _ => -1 };
var batchRecords = new Option<int>("--batch-records") { DefaultValueFactory = _ => 16 };
var recordBytes = new Option<int>("--record-bytes") { DefaultValueFactory = _ => 1024 };
var seconds = new Option<double>("--seconds") { DefaultValueFactory = _ => 5 };
var warmup = new Option<double>("--warmup") { DefaultValueFactory = _ => 2, Description = "Seconds that do not count" };

Settings Read(ParseResult parsed) => new(
    parsed.GetValue(bootstrap)!, parsed.GetValue(topic)!, parsed.GetValue(partitions), parsed.GetValue(perRequest), parsed.GetValue(connections), parsed.GetValue(inFlight),
    parsed.GetValue(acks), parsed.GetValue(batchRecords), parsed.GetValue(recordBytes), parsed.GetValue(seconds), parsed.GetValue(warmup));

var idempotent = new Option<bool>("--idempotent") { Description = "Each connection has a producer id, and numbers its batches" };
var schemaId = new Option<int?>("--schema-id") { Description = "Each value begins with this id of a schema" };
var produce = new Command("produce", "Sends batches that were made once, as fast as the broker answers")
    { bootstrap, topic, partitions, perRequest, connections, inFlight, acks, batchRecords, recordBytes, seconds, warmup, idempotent, schemaId };
produce.SetAction(parsed =>
{
    var settings = Read(parsed) with { IsIdempotent = parsed.GetValue(idempotent), SchemaId = parsed.GetValue(schemaId) };
    new Topic(settings).Create();
    new Produce(settings).Run().Print(settings);
});
var consume = new Command("consume", "Reads what is there, again and again") { bootstrap, topic, partitions, connections, recordBytes, seconds, warmup };
consume.SetAction(parsed =>
{
    var settings = Read(parsed);
    new Consume(settings).Run().Print(settings);
});
var topics = new Option<int>("--topics") { DefaultValueFactory = _ => 1000 };
var groups = new Option<int>("--groups") { DefaultValueFactory = _ => 1000 };
var many = new Command("many", "Makes topics with a record in each partition, and groups that have committed offsets") { bootstrap, topics, partitions, groups };
many.SetAction(parsed => new Many(Read(parsed), parsed.GetValue(topics), parsed.GetValue(groups)).Run());
var minBytes = new Option<int>("--min-bytes") { DefaultValueFactory = _ => 1, Description = "What each consumer waits for" };
var waiting = new Command("waiting", "Compares producing to all partitions at once with the same beside consumers (--connections) that wait on all of them")
    { bootstrap, topic, partitions, connections, acks, batchRecords, recordBytes, seconds, warmup, minBytes };
waiting.SetAction(parsed =>
{
    var settings = Read(parsed);
    new Topic(settings).Create();
    new Waiting(settings, parsed.GetValue(minBytes)).Run();
});
var port = new Option<int>("--port") { DefaultValueFactory = _ => 4318 };
var sink = new Command("sink", "Takes what an OTLP exporter posts and throws it away") { port };
sink.SetAction(parsed => new Sink(parsed.GetValue(port)).Run());
return new RootCommand("Load on a Kafka broker that costs the machine as little as can be, so that it is the broker that is measured.") { produce, consume, many, waiting, sink, CompareCommand.Create(), ScaleCommand.Create() }.Parse(args).Invoke();
