using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Simulation.Storage;

/// <summary>Many logs are created with two flushes for all of them.</summary>
public class NewLogsTests
{
    private const int Logs = 20;

    [Fact]
    [Trait("long", "simulation")]
    public async Task Logs_created_together_are_all_there_after_a_power_failure_once_their_creation_was_answered()
    {
        var (answered, interrupted) = (0, 0);
        for (var seed = 0; seed < 2_000; seed++)
        {
            var disk = new SimulatedDisk(new Random(seed));
            var store = Open(disk);
            TopicIdPartition[] ids = [.. Enumerable.Range(0, Logs).Select(index => new TopicIdPartition(new Guid(seed + 1, 0, 0, new byte[8]), index))];
            disk.LosePowerAfter(seed % 150);
            var created = true;
            try
            {
                await store.CreateAsync("orders", ids, LogConfig.Default);
            }
            catch (PowerLossException)
            {
                created = false;
            }

            disk.LosePower();
            var found = Open(disk).Logs.Select(l => l.Id).ToHashSet();
            Assert.True(created ? found.SetEquals(ids) : found.IsSubsetOf(ids), $"seed {seed}: {found.Count} of {Logs} logs after a creation that was {(created ? "answered" : "interrupted")}");
            answered += created ? 1 : 0;
            interrupted += created ? 0 : 1;
        }

        Assert.True(answered > 100 && interrupted > 100, $"{answered} answered, {interrupted} interrupted");
    }

    private static LogStore Open(SimulatedDisk disk) => LogStore.Open(
        disk, new LogStoreOptions { DataDir = "/data", NewSecret = disk.NewSecret, Threads = false, MinFreeBytes = 0, JournalFileBytes = 1 << 16, JournalBytes = 1 << 18 }, _ => LogConfig.Default, TimeProvider.System,
        NullLogger.Instance);
}
