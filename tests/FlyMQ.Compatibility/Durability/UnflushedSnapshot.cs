using System.Net.Sockets;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Health;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Durability;

[Trait("long", "faults")]
public sealed class UnflushedSnapshot
{
    [Fact]
    public async Task A_snapshot_of_the_metadata_that_the_disk_could_not_flush_replaces_nothing()
    {
        SuiteEnvironment.OnlyFlyMQ();
        var cancel = TestContext.Current.CancellationToken;
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings
        {
            FlyMQ = new Dictionary<string, string> { ["metadata.snapshot_every_commands"] = "20", ["audit.enabled"] = "false" },
        });
        using var producer = await WordProducer.OpenAsync(broker);
        await producer.UntilAsync(WordProducer.None);
        var snapshot = Path.Combine(broker.DataFolder, "metadata", "snapshot");
        await using (await FailingCalls.OfAsync(broker, $"{snapshot}.tmp", "EIO", "fsync,fdatasync"))
        {
            var end = await Record.ExceptionAsync(async () =>
            {
                using var raw = await RawConnection.OpenAsync(broker.Port, cancel);
                for (var i = 0; i < 60; i++, await Task.Delay(i < 25 ? 0 : 500, cancel))
                {
                    await raw.SendAsync(HangingMetadataDisk.SetRetention(100_000_000 + i, validateOnly: false), cancel);
                    await raw.ReceiveAsync(cancel);
                }
            });
            Assert.True(end is IOException or SocketException, $"the connection did not end: {end}");
            // Before strace is told to end: it can hang when it detaches from a process that is ending.
            Assert.NotEqual(0, await broker.ExitedAsync());
        }

        Assert.Contains("could not flush the snapshot", await File.ReadAllTextAsync(broker.LogFile, cancel), StringComparison.Ordinal);
        Assert.False(File.Exists(snapshot));
        await broker.StartAgainAsync();
        await producer.VerifyAsync(broker);
    }
}
