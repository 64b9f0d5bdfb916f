using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Limits;

/// <summary>At its highest level zstd takes 17 MiB of native memory for a batch of a megabyte. The C library must not keep them for the thread that compressed.</summary>
[Trait("long", "limits")]
public sealed class CodecMemory
{
    private const string Topic = "slow";
    private const short CreateTopics = 19;
    private const int Batches = 4;
    private const long MaxKeptBytes = 10L << 20;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_memory_of_a_codec_goes_back_to_the_system()
    {
        SuiteEnvironment.OnlyFlyMQ();
        // With this limit the broker gives back all that it can.
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { FlyMQ = new Dictionary<string, string> { ["health.memory_limit_mb"] = "1" } });
        using var client = await RawConnection.OpenAsync(broker.Port, Cancel);
        await client.SendAsync(
            Frames.Header(CreateTopics, 2, 1).Int32(1).String(Topic).Int32(1).Int16(1).Int32(0)
                .Int32(2).String("compression.type").String("zstd").String("compression.zstd.level").String("22").Int32(30_000).Int8(0).ToFrame(),
            Cancel);
        await client.ReceiveAsync(Cancel);
        await ProduceAsync(client, valueBytes: 1000);
        var before = ProcessFacts.DataBytes(broker.Pid);

        for (var i = 0; i < Batches; i++)
        {
            await ProduceAsync(client, valueBytes: 1_000_000);
        }

        await Until.TrueAsync(
            "memory given back", () => ProcessFacts.DataBytes(broker.Pid) < before + MaxKeptBytes, TimeSpan.FromSeconds(90),
            () => $"{ProcessFacts.DataBytes(broker.Pid) >> 20} MiB, and {before >> 20} MiB before");
        TestContext.Current.TestOutputHelper?.WriteLine($"{ProcessFacts.DataBytes(broker.Pid) >> 20} MiB, and {before >> 20} MiB before");
    }

    private static async Task ProduceAsync(RawConnection client, int valueBytes) => Assert.Equal(0, await RawRequests.ProduceAsync(client, Topic, Frames.Batch(new byte[valueBytes])));
}
