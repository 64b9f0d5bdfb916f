using FlyMQ.Records;
using FlyMQ.Storage;
using FlyMQ.TestKit.Disks;
using static FlyMQ.Simulation.Storage.SmallStore;

namespace FlyMQ.Simulation.Storage;

/// <summary>The power goes while the journal writes a round. Nobody was told of its records, so the next start must not take what is left of it for damage.</summary>
public class TornFlushTests
{
    [Fact]
    public async Task A_round_that_begins_a_journal_file_may_be_torn_after_a_checkpoint_has_covered_the_file_before()
    {
        for (var seed = 0; seed < 100; seed++)
        {
            var disk = new SimulatedDisk(new Random(seed));
            var store = Open(disk);
            var log = await store.CreateAsync(Orders, "orders", LogConfig.Default);
            for (var round = 0; round < 3; round++)
            {
                Append(log, 4000);
                store.FlushOnce();
            }

            // These records do not fit into the file any more. Each of them begins at a page.
            store.PrepareJournalOnce();
            for (var i = 0; i < 3; i++)
            {
                Append(log, 7000);
            }

            disk.WhileWaiting = path =>
            {
                if (path.EndsWith(".journal", StringComparison.Ordinal))
                {
                    store.CheckpointOnce();
                    disk.LosePowerAfter(0);
                }
            };
            Assert.Throws<PowerLossException>(() => store.FlushOnce());
            disk.LosePower();
            var found = Open(disk).Find(Orders)!;
            Assert.True(found.FenceReason is null && found.EndOffset >= new Offset(3), $"seed {seed}: the log ends at {found.EndOffset}. {found.FenceReason}");
        }
    }
}
