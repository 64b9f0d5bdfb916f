using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Health;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Durability;

[Trait("long", "faults")]
public sealed class HangingMetadataDisk
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    [Fact]
    public async Task Clients_that_change_nothing_are_served_while_the_metadata_log_waits_for_the_disk()
    {
        SuiteEnvironment.OnlyFlyMQ();
        var cancel = TestContext.Current.CancellationToken;
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = new Dictionary<string, string> { ["audit.enabled"] = "false" } });
        using var producer = await WordProducer.OpenAsync(broker);
        await producer.UntilAsync(WordProducer.None);
        using var changing = await RawConnection.OpenAsync(broker.Port, cancel);
        await using (await FailingCalls.HangingAsync(broker, Path.Combine(broker.DataFolder, "metadata", "raft.log")))
        {
            await changing.SendAsync(SetRetention(100_000_000, validateOnly: false), cancel);
            var answer = changing.ReceiveAsync(cancel);

            // Several, because the threads that poll sockets share the connections.
            for (var i = 0; i < 2 * Environment.ProcessorCount; i++)
            {
                using var other = await RawConnection.OpenAsync(broker.Port, cancel);
                await other.SendAsync(SetRetention(200_000_000, validateOnly: true), cancel);
                // Behind correlation id, throttle time and the number of resources.
                Assert.Equal(0, new FrameReader(await other.ReceiveAsync(cancel).WaitAsync(Patience, cancel)).Skip(4 + 4 + 4).Int16());
            }

            await producer.UntilAsync(WordProducer.None);
            Assert.False(answer.IsCompleted);
        }

        await producer.VerifyAsync(broker);
    }

    internal static byte[] SetRetention(int ms, bool validateOnly)
    {
        const sbyte topic = 2, set = 0;
        return Frames.Header(Frames.IncrementalAlterConfigs, 0, 1)
            .Int32(1).Int8(topic).String(WordProducer.Topic).Int32(1).String("retention.ms").Int8(set).String($"{ms}").Int8(validateOnly ? (sbyte)1 : (sbyte)0).ToFrame();
    }
}
