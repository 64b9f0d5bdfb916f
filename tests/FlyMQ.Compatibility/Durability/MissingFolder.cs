using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Health;

namespace FlyMQ.Compatibility.Durability;

[Trait("long", "faults")]
public sealed class MissingFolder
{
    [Fact]
    public async Task A_broker_waits_for_the_folder_of_a_partition_and_has_its_records_when_it_is_back()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync();
        using var producer = await WordProducer.OpenAsync(broker);
        await producer.UntilAsync(WordProducer.None);
        await producer.ProduceAsync(records: 5);
        await broker.KillAsync();
        var (home, away) = (Path.Combine(broker.DataFolder, "topics", $"{WordProducer.Topic}-0"), Path.Combine(broker.Folder, "away"));
        Directory.Move(home, away);

        await Assert.ThrowsAsync<InvalidOperationException>(broker.StartAgainAsync);
        Assert.NotEqual(0, await broker.ExitedAsync());
        Assert.Contains($"is not in {home}.", broker.LogTail, StringComparison.Ordinal);

        Directory.Move(away, home);
        await broker.StartAgainAsync();
        await producer.VerifyAsync(broker);
    }
}
