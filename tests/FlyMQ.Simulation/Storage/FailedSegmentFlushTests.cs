using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using FlyMQ.TestKit.Simulating;
using static FlyMQ.Simulation.Storage.SmallStore;

namespace FlyMQ.Simulation.Storage;

/// <summary>The flush of a segment fails, and the broker is restarted. Its start covers the segment's end with a checkpoint, so all of it has to be on disk then. The seed decides what the failed flush has written.</summary>
public class FailedSegmentFlushTests
{
    private const int SeedCount = 48;

    [Theory]
    [InlineData(100, 1)] // The bytes may be on the disk, and the file's length may not.
    [InlineData(9000, 1)]
    [InlineData(9000, 0)] // A lost page reads as zeros too.
    public Task Acknowledged_records_survive_a_power_loss_after_the_restart(int valueBytes, byte fill) => Seeds.RunAsync(SeedCount, (seed, _) =>
    {
        var disk = new SimulatedDisk(new Random(seed));
        var store = Open(disk);
        var log = store.CreateAsync(Orders, "orders", LogConfig.Default).AsTask().Result;
        Append(log, 100);
        store.FlushOnce();
        store.CheckpointOnce();
        Append(log, valueBytes, fill);
        store.FlushOnce();
        var acknowledged = BytesOf(log);
        disk.FailFlushAfter(0);
        store.CheckpointOnce();
        Assert.Contains(".log: input/output error", store.Failure, StringComparison.Ordinal);
        disk.Kill();
        Open(disk);

        disk.LosePower();

        var found = Open(disk).Find(Orders)!;
        Assert.Null(found.FenceReason);
        Assert.Equal(acknowledged, BytesOf(found));
    });
}
