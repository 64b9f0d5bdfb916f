using FlyMQ.Base.Threads;

namespace FlyMQ.Base.Platforms;

/// <summary>The limits and settings of this process. Null means that the system does not tell.</summary>
public interface IOwnProcess
{
    /// <summary>The bytes that this process may have; 0 where nothing tells.</summary>
    long MemoryLimit { get; }

    /// <summary>The bytes that the machine has; 0 where nothing tells.</summary>
    long MachineMemory { get; }

    bool CanMeasureMemory { get; }

    /// <summary>The resident memory, less that of files. Needs <see cref="CanMeasureMemory"/>.</summary>
    long UsedBytes { get; }

    int? OpenHandles { get; }

    ulong? MaxHandles { get; }

    (ulong Before, ulong After)? RaiseHandleLimit();

    /// <summary>Has the C library give large blocks back when they are freed. A hint.</summary>
    void LimitNativeHeap(int arenas);

    /// <summary>Has the C library give its free pages back. A hint.</summary>
    void TrimNativeHeap();

    /// <inheritdoc cref="SchedulerHints.RunFirst"/>
    void RunThreadFirst();

    /// <inheritdoc cref="SchedulerHints.RunLast"/>
    void RunThreadLast();

    /// <summary>Standard output for the banner. To be called before the broker opens files.</summary>
    TextWriter OpenOutput();

    /// <summary>Has the system end this process if it crashes and then hangs. A hint.</summary>
    void WatchCrashes();

    /// <summary>Ends the process within a second, and says why. Allocates nothing.</summary>
    void EndForFullHeap();

    void ExitNow(int code);
}
