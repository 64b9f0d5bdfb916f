using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;

namespace FlyMQ.Compatibility.SideBySide;

/// <summary>
/// One Java program asks FlyMQ and Apache Kafka the same: every method of Admin, Producer and Consumer, in the ordinary way and in odd ones, and
/// requests that no client sends. Whatever they answer differently has to be on the list that README.md beside this file shows.
/// </summary>
[Trait("long", "kafka")]
public sealed class SideBySideTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(8);

    [Fact]
    public async Task Every_answer_is_Apache_Kafkas_or_its_difference_is_listed_with_a_reason()
    {
        SuiteEnvironment.OnlyFlyMQ();
        JavaHelper.Require();
        var kafka = await AskAsync(BrokerTarget.ApacheKafka);
        var flyMQ = await AskAsync(BrokerTarget.FlyMQ);
        foreach (var type in new[] { "Admin", "Producer", "Consumer" })
        {
            Assert.Equal("[]", kafka[$"methods never called: {type}"]);
        }

        var differences = Transcript.Compare(kafka, flyMQ);
        var unlisted = differences.Where(d => !KnownDifferences.All.Any(k => k.Questions.Any(q => k.Covers(q, d))));
        var gone = KnownDifferences.All.SelectMany(k => k.Questions.Where(q => !differences.Any(d => k.Covers(q, d))));
        Assert.True(
            !unlisted.Any() && !gone.Any(),
            $"Differences that are not listed:\n{string.Join('\n', unlisted)}\n\nListed, and no difference any more (or FlyMQ's answer is another one):\n{string.Join('\n', gone)}");
    }

    private static async Task<Transcript> AskAsync(BrokerTarget target)
    {
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            Target = target,
            // Apache Kafka starts two JVMs, one after another.
            StartLimit = TimeSpan.FromMinutes(4),
            // As eng/kafka/broker.sh has it.
            FlyMQ = new Dictionary<string, string>
            {
                ["node.id"] = "1", ["logging.level"] = "warning", ["offsets.topic_replication_factor"] = "1",
                // So that a session can end during the test.
                ["groups.min_session_timeout_ms"] = "1000",
            },
            Kafka = new Dictionary<string, string> { ["group.min.session.timeout.ms"] = "1000" },
        });
        var run = await JavaHelper.RunAsync("flymq.sidebyside.SideBySide", Limit, broker.Address);
        var transcript = new Transcript(run.Succeeded().Lines);
        Assert.True(transcript.Count > 1000, $"the program asked too little\n{run.Error}");
        return transcript;
    }
}
