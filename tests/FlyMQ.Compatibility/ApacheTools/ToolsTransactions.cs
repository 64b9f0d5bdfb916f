using System.Buffers.Binary;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Clients;
using FlyMQ.Compatibility.Results;
using FlyMQ.Compatibility.Wire;
using FlyMQ.TestKit.Clients;

namespace FlyMQ.Compatibility.ApacheTools;

/// <summary>An operator frees the readers of a partition with <c>kafka-transactions</c> (KIP-664).</summary>
[Trait("long", "clients")]
public sealed class ToolsTransactions(ToolProcess tools) : ToolTest(tools)
{
    internal override Task<BrokerProcess> OpenBrokerAsync() => BrokerProcess.StartAsync();

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await (Broker?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    [Fact]
    [Covers(Feature.TransactionAdmin)]
    public async Task A_hanging_transaction_is_told_from_a_live_one_and_aborted()
    {
        Assert.SkipWhen(SuiteEnvironment.IsKafka, "The folder is FlyMQ's.");
        Librdkafka.EnsureLoaded();
        var topic = await NewTopicAsync();
        await ProduceAsync(topic, "hanging\n", "--command-property", "enable.idempotence=true");
        await MakeHangingAsync(topic);
        await ProduceAsync(topic, "plain\n");
        using var live = ConfluentTransformer.StartProducer(Broker.Address, "live");
        live.BeginTransaction();
        await live.ProduceAsync(topic, new() { Value = "live" }, TestContext.Current.CancellationToken);

        // TransactionalId, Coordinator, ProducerId, TransactionState.
        var listed = (await RunAsync(Tool.Transactions, "list")).Succeeded().Row("live");
        Assert.Equal("Ongoing", listed[3]);
        var described = (await RunAsync(Tool.Transactions, "describe", "--transactional-id", "live")).Succeeded();
        var state = described.Row(listed[1], "live", listed[2], "0", "Ongoing", "120000");
        Assert.Equal($"{topic}-0", state[^1]);
        var producers = await RunAsync(Tool.Transactions, "describe-producers", "--topic", topic, "--partition", "0");
        Assert.Equal("2", producers.Succeeded().Row(listed[2])[^1]);

        // Topic, Partition, ProducerId, ProducerEpoch, CoordinatorEpoch, StartOffset.
        var hanging = Assert.Single(await FindHangingAsync(topic));
        Assert.Equal((topic, "0", "0"), (hanging[0], hanging[1], hanging[5]));
        Assert.Empty(await ReadCommittedAsync(topic, 1, waitMs: 3000));

        (
            await RunAsync(Tool.Transactions, "abort", "--topic", topic, "--partition", "0", "--start-offset", "0")
        ).Succeeded();

        Assert.Empty(await FindHangingAsync(topic));
        Assert.Equal(["plain"], await ReadCommittedAsync(topic, 1));
        live.CommitTransaction(ConfluentTransformer.Limit);
        Assert.Equal(["plain", "live"], await ReadCommittedAsync(topic, 2));
    }

    /// <summary>
    /// No client can leave a transaction that its coordinator does not know, because the broker verifies each one. So
    /// the partition's only batch gets the transactional flag on the disk.
    /// </summary>
    private async Task MakeHangingAsync(string topic)
    {
        const int crcAt = 17;
        const int attributesAt = 21;
        const byte transactional = 0x10;
        Assert.Equal(0, await Broker.StopAsync());
        var folder = Path.Combine(Broker.DataFolder, "topics", $"{topic}-0");
        var segment = Assert.Single(Directory.GetFiles(folder, "*.log"));
        var batch = await File.ReadAllBytesAsync(segment);
        batch[attributesAt + 1] |= transactional;
        BinaryPrimitives.WriteUInt32BigEndian(batch.AsSpan(crcAt), Frames.Crc(batch.AsSpan(attributesAt)));
        await File.WriteAllBytesAsync(segment, batch);
        Array.ForEach(Directory.GetFiles(folder, "*.snapshot"), File.Delete);
        await Broker.StartAgainAsync();
    }

    private async Task<List<string[]>> FindHangingAsync(string topic)
    {
        var found = await RunAsync(
            Tool.Transactions,
            "find-hanging",
            "--topic",
            topic,
            "--max-transaction-timeout",
            "0"
        );
        return [.. found.Succeeded().Lines.Skip(1).Select(line => line.Split('\t', StringSplitOptions.TrimEntries))];
    }

    private async Task<IReadOnlyList<string>> ReadCommittedAsync(string topic, int count, int waitMs = 60_000)
    {
        string[] from =
        [
            "--topic",
            topic,
            "--partition",
            "0",
            "--offset",
            "earliest",
            "--isolation-level",
            "read_committed",
        ];
        return (
            await RunAsync(Tool.ConsoleConsumer, [.. from, "--max-messages", $"{count}", "--timeout-ms", $"{waitMs}"])
        ).Lines;
    }
}
