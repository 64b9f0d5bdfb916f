using FlyMQ.Base.Platforms;
using FlyMQ.Broker.Limits;

namespace FlyMQ.Observability.Process;

/// <summary>The memory of this process, as Linux counts it.</summary>
/// <param name="emptyPools">Has the broker let go of what it only keeps.</param>
public sealed class ProcessMemory(Action emptyPools) : IProcessMemory
{
    /// <summary>False where the system does not tell.</summary>
    public static bool CanMeasure => Platform.Process.CanMeasureMemory;

    public long UsedBytes => Platform.Process.UsedBytes;

    /// <summary>Collects the heap, and gives its free pages and those of the C library back to the system.</summary>
    public static void Collect()
    {
        GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        Platform.Process.TrimNativeHeap();
    }

    public void GiveBack()
    {
        emptyPools();
        Collect();
    }
}
