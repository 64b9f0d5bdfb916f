using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;
using FlyMQ.Compatibility.SideBySide;

namespace FlyMQ.Compatibility.Access;

/// <summary>
/// Every API with no right, with the rights that it needs, with each of them missing and with each denied. FlyMQ and Apache Kafka with its StandardAuthorizer are asked the
/// same, and have to answer the same errors.
/// </summary>
[Trait("long", "kafka")]
public sealed class AccessTableTests
{
    private const string WithoutRow = "APIs without a row";

    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    /// <summary>Answers that differ, and the reason.</summary>
    private static readonly KnownDifference[] Known =
    [
        new(
            ["Fetch by a broker version *, needed rights", "Fetch by a broker version *, all rights", "Fetch by a broker version *, CLUSTER_ACTION CLUSTER but hidden"], "*errorCode 0; lastStableOffset *",
            "Everybody with the right is given records.", "No topic has followers yet, so the broker does not know which ones there should be."),
        new(
            ["Metadata that creates version 10, needed rights", "Metadata that creates version 10, all rights", "Metadata that creates version 10, CREATE CLUSTER denied", "Metadata that creates version 10, CREATE CLUSTER but hidden"],
            "*errorCode 0; name new.*",
            "A topic that is created by a request is in its answer.", "Clients need not ask again."),
        new(
            ["AlterShareGroupOffsets version 0, needed rights", "AlterShareGroupOffsets version 0, without READ TOPIC orders", "AlterShareGroupOffsets version 0, READ TOPIC orders denied", "AlterShareGroupOffsets version 0, * but hidden"],
            "*topicId none; (errorCode 29)*",
            "A topic that the client may not read has no id in the answer.", "The id would tell that the topic exists."),
        new(
            ["ShareAcknowledge version 2, needed rights", "ShareAcknowledge version 2, without READ TOPIC orders", "ShareAcknowledge version 2, READ TOPIC orders denied", "ShareAcknowledge version 2, * but hidden"],
            "*(errorCode 29; *",
            "A malformed acknowledgement for a topic that the client may not read is refused for the missing right.", "Rights are checked before the content."),
    ];

    /// <summary>Kafka's answer varies from run to run, so this difference need not occur.</summary>
    private static readonly KnownDifference Occasional = new(
        ["ShareFetch version 2, needed rights", "ShareFetch version 2, all rights"], "errorCode 0; (topicId some; (errorCode 0; *",
        "The first answer of a share session lists every partition.", "Kafka sometimes leaves out one that has no records. Clients take both.");

    [Fact]
    public async Task Every_API_asks_for_the_rights_that_Apache_Kafka_asks_for_and_refuses_as_it_does()
    {
        SuiteEnvironment.OnlyFlyMQ();
        JavaHelper.Require();
        var kafka = await AskAsync(BrokerTarget.ApacheKafka);
        var flyMQ = await AskAsync(BrokerTarget.FlyMQ);
        Assert.Equal("[]", flyMQ[WithoutRow]);

        var differences = Transcript.Compare(kafka, flyMQ).Where(d => d.Question != WithoutRow).ToList();
        var unlisted = differences.Where(d => !Known.Append(Occasional).Any(k => k.Questions.Any(q => k.Covers(q, d))));
        var gone = Known.SelectMany(k => k.Questions.Where(q => !differences.Any(d => k.Covers(q, d))));
        Assert.True(
            !unlisted.Any() && !gone.Any(), $"Differences that are not listed:\n{string.Join('\n', unlisted)}\n\nListed, and no difference any more:\n{string.Join('\n', gone)}");
    }

    private static async Task<Transcript> AskAsync(BrokerTarget target)
    {
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Target = target,
            StartLimit = TimeSpan.FromMinutes(4),
            FlyMQ = new Dictionary<string, string>
            {
                ["node.id"] = "1", ["offsets.topic_replication_factor"] = "1", ["authorization.enabled"] = "true", ["authorization.allow_everyone_if_no_acl_found"] = "true",
            },
            Kafka = new Dictionary<string, string>
            {
                ["authorizer.class.name"] = "org.apache.kafka.metadata.authorizer.StandardAuthorizer", ["allow.everyone.if.no.acl.found"] = "true",
            },
        });
        var run = await JavaHelper.RunAsync("flymq.access.AccessTable", Limit, broker.Address);
        var transcript = new Transcript(run.Succeeded().Lines);
        Assert.True(transcript.Count > 200, $"the program asked too little\n{run.Error}");
        return transcript;
    }
}
