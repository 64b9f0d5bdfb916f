using FlyMQ.Base.Platforms;

namespace FlyMQ.Observability.Health;

/// <summary>The memory that this process may have: the smallest limit of its control groups, or all of the machine's.</summary>
public static class MemoryLimit
{
    private const int HeapEighths = 7;

    private static readonly string[] HeapVariables = ["DOTNET_GCHeapHardLimit", "DOTNET_GCHeapHardLimitPercent"];

    /// <summary>The memory of this process. A limit on its heap (<c>DOTNET_GCHeapHardLimit</c>) counts too, as the container in which the runtime would choose that limit.</summary>
    public static long OfProcess()
    {
        // In a container the runtime gives the heap three quarters. Elsewhere it reports all of the machine.
        var byHeap = (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes + 2) / 3 * 4;
        return Platform.Process.MemoryLimit is > 0 and var bytes ? Math.Min(bytes, byHeap) : byHeap;
    }

    /// <summary>
    /// Lets the heap take seven eighths of a container, unless the operator has chosen its limit. The runtime would fail allocations at three quarters, although there is memory. The broker's own
    /// guard keeps the process below both this limit and the container's.
    /// </summary>
    /// <param name="memoryBytes">The result of <see cref="OfProcess"/>.</param>
    public static void WidenHeap(long memoryBytes)
    {
        if (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes < memoryBytes && !HeapVariables.Any(name => Environment.GetEnvironmentVariable(name) is not null))
        {
            AppContext.SetData("GCHeapHardLimit", (ulong)(memoryBytes / 8 * HeapEighths));
            GC.RefreshMemoryLimit();
        }
    }

    /// <summary>The memory in which <see cref="WidenHeap"/> would choose the heap's present limit.</summary>
    public static long ByHeap() => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / HeapEighths * 8;

    /// <returns>Bytes; 0 where nothing tells.</returns>
    public static long OfMachine() => Platform.Process.MachineMemory;
}
