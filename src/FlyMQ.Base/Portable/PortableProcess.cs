using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Portable;

/// <summary>Knows of the process what the runtime knows, and gives the system no hints.</summary>
internal sealed class PortableProcess : IOwnProcess
{
    public long MemoryLimit => MachineMemory;

    public long MachineMemory => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    public bool CanMeasureMemory => true;

    // This includes the pages of the program's own files.
    public long UsedBytes => Environment.WorkingSet;

    public int? OpenHandles => null;

    public ulong? MaxHandles => null;

    public (ulong Before, ulong After)? RaiseHandleLimit() => null;

    public void LimitNativeHeap(int arenas) { }

    public void TrimNativeHeap() { }

    public void RunThreadFirst() { }

    public void RunThreadLast() { }

    public TextWriter OpenOutput() => Console.Out;

    public void WatchCrashes() { }

    public void EndForFullHeap() =>
        Environment.FailFast(
            "The heap is full, so the broker ends. If the configuration raises limits on memory, lower them."
        );

    public void ExitNow(int code) => Environment.Exit(code);
}
