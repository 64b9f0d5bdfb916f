using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Processes;

namespace FlyMQ.Compatibility.SideBySide;

/// <summary>A race within Java's producer, which docs/clients.md describes.</summary>
[Trait("long", "kafka")]
public sealed class EarlyEndTxnTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(4);

    [Theory]
    [InlineData(false, "committed")]
    [InlineData(true, "InvalidTxnStateException")]
    public async Task A_commit_overtakes_its_batch_unless_the_producer_flushes(bool isKafka, string ofOnlyRecord)
    {
        SuiteEnvironment.OnlyFlyMQ();
        JavaHelper.Require();
        var target = isKafka ? BrokerTarget.ApacheKafka : BrokerTarget.FlyMQ;
        await using var broker = await BrokerProcess.StartAsync(
            new BrokerSettings { Target = target, StartLimit = Limit }
        );

        var run = await JavaHelper.RunAsync("flymq.compat.EarlyEndTxn", Limit, broker.Address);

        Assert.Equal(
            [$"only record: {ofOnlyRecord}", "second record: part of the next transaction", "with flush: committed"],
            run.Succeeded().Lines
        );
    }
}
