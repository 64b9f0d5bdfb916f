using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Health;
using FlyMQ.Compatibility.Wire;

namespace FlyMQ.Compatibility.Durability;

[Trait("long", "faults")]
public sealed class MissingFolder
{
    [Fact]
    public async Task A_partition_waits_for_its_folder_and_has_its_records_when_it_is_back()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync();
        using var producer = await WordProducer.OpenAsync(broker);
        await producer.UntilAsync(WordProducer.None);
        await producer.ProduceAsync(records: 5);
        using (var connection = await RawConnection.OpenAsync(broker.Port, TestContext.Current.CancellationToken))
        {
            await WordProducer.CreateAsync(connection, "other");
        }

        await broker.KillAsync();
        var (home, away) = (Path.Combine(broker.DataFolder, "topics", $"{WordProducer.Topic}-0"), Path.Combine(broker.Folder, "away"));
        Directory.Move(home, away);

        await broker.StartAgainAsync();
        Assert.Contains($"Its records are not in {home}.", await File.ReadAllTextAsync(broker.LogFile, TestContext.Current.CancellationToken), StringComparison.Ordinal);
        Assert.Equal(0, await broker.StopAsync());

        Directory.Move(away, home);
        await broker.StartAgainAsync();
        await producer.VerifyAsync(broker);
    }
}
