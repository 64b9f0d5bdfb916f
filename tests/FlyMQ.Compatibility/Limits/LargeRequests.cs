using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Health;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Limits;

/// <summary>One request that deletes half a million keys which no broker knows. Kafka accepts it.</summary>
[Trait("long", "limits")]
public sealed class LargeRequests
{
    private const int Keys = 500_000;
    private const string Polling = ".NET Sockets";

    [Fact]
    public async Task Its_work_is_not_done_by_a_thread_that_polls_sockets_and_its_keys_do_not_fill_the_audit_trail()
    {
        SuiteEnvironment.OnlyFlyMQ();
        var cancel = TestContext.Current.CancellationToken;
        await using var broker = await BrokerProcess.StartAsync();
        using var raw = await RawConnection.OpenAsync(broker.Port, cancel);
        await WordProducer.CreateAsync(raw, "orders");
        const sbyte topic = 2, delete = 1;
        var request = Frames.Header(Frames.IncrementalAlterConfigs, 0, 1)
            .Int32(1).Int8(topic).String("orders").Int32(Keys).Each(Keys, (frame, i) => frame.String($"k{i}").Int8(delete).String(null)).Int8(0).ToFrame();
        var before = (All: ProcessFacts.CpuSeconds(broker.Pid), Polling: ProcessFacts.CpuSeconds(broker.Pid, Polling));
        for (var i = 0; i < 5; i++)
        {
            await raw.SendAsync(request, cancel);
            // The error follows the correlation id, the pause and the number of resources.
            Assert.Equal(0, new FrameReader(await raw.ReceiveAsync(cancel)).Skip(4 + 4 + 4).Int16());
        }

        var (all, polling) = (ProcessFacts.CpuSeconds(broker.Pid) - before.All, ProcessFacts.CpuSeconds(broker.Pid, Polling) - before.Polling);
        TestContext.Current.TestOutputHelper!.WriteLine($"{polling:F2} of {all:F2} CPU seconds on polling threads");
        Assert.InRange(polling, 0, all / 4);
        Assert.InRange(new FileInfo(Path.Combine(broker.DataFolder, "audit/audit.log")).Length, 1, 64 << 10);
    }
}
