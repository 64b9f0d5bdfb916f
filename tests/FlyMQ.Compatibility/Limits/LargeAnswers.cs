using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Health;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Limits;

/// <summary>Requests of a few bytes that ask for all partitions, as clients do when they all connect at once.</summary>
[Trait("long", "limits")]
public sealed class LargeAnswers
{
    private const int Partitions = 2000, Clients = 10, Requests = 150;
    private const string Polling = ".NET Sockets";

    [Fact]
    public async Task Their_work_is_not_done_by_a_thread_that_polls_sockets()
    {
        SuiteEnvironment.OnlyFlyMQ();
        var cancel = TestContext.Current.CancellationToken;
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = new Dictionary<string, string> { ["topics.num_partitions"] = $"{Partitions}" } });
        using (var first = await RawConnection.OpenAsync(broker.Port, cancel))
        {
            await WordProducer.CreateAsync(first, "orders");
        }

        var before = (All: ProcessFacts.CpuSeconds(broker.Pid), Polling: ProcessFacts.CpuSeconds(broker.Pid, Polling));
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(async _ =>
        {
            using var raw = await RawConnection.OpenAsync(broker.Port, cancel);
            for (var i = 0; i < Requests; i++)
            {
                await raw.SendAsync(Frames.Header(Frames.Metadata, 1, i).Int32(-1).ToFrame(), cancel);
                var answer = await raw.ReceiveAsync(cancel);
                Assert.Equal((i, true), (new FrameReader(answer).Int32(), answer.Length > Partitions * 18));
            }
        }));

        var (all, polling) = (ProcessFacts.CpuSeconds(broker.Pid) - before.All, ProcessFacts.CpuSeconds(broker.Pid, Polling) - before.Polling);
        TestContext.Current.TestOutputHelper!.WriteLine($"{polling:F2} of {all:F2} CPU seconds on polling threads");
        Assert.InRange(polling, 0, all / 4);
    }
}
