using FlyMQ.Broker.Limits;

namespace FlyMQ.Broker.Tests.Network;

/// <summary>Runs alone, because it measures the whole heap.</summary>
[CollectionDefinition(nameof(BlockPoolTests), DisableParallelization = true)]
[Collection(nameof(BlockPoolTests))]
public sealed class BlockPoolTests
{
    private const int PeakBytes = 256 << 20;

    [Fact]
    [Trait("long", "limits")]
    public void A_few_blocks_that_outlive_a_peak_do_not_keep_its_memory()
    {
        using var pool = new BlockPool(new ConnectionMemory(1 << 30, new RequestMemory(PeakBytes)));
        var before = HolesInHeap();
        var held = RentPeakAndHoldFew(pool);

        pool.Trim();

        Assert.InRange(HolesInHeap() - before, long.MinValue, PeakBytes / 2);
        held.ForEach(block => block.Dispose());
    }

    private static List<IDisposable> RentPeakAndHoldFew(BlockPool pool)
    {
        List<IDisposable> peak = [.. Enumerable.Range(0, PeakBytes / BlockPool.BlockBytes).Select(_ => pool.Rent())];
        var held = peak.Where((_, i) => i % 100 == 0).ToList();
        peak.Except(held).ToList().ForEach(block => block.Dispose());
        return held;
    }

    private static long HolesInHeap()
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        return GC.GetGCMemoryInfo(GCKind.FullBlocking).FragmentedBytes;
    }
}
