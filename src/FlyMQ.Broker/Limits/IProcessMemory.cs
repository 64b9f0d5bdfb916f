namespace FlyMQ.Broker.Limits;

/// <summary>The memory of this process, as the system counts it. Safe to use from any thread.</summary>
public interface IProcessMemory
{
    /// <summary>The resident bytes that the system cannot take back. Reading them takes a few microseconds.</summary>
    long UsedBytes { get; }

    /// <summary>Empties the pools, collects the heap, and gives free pages back to the system. All threads may stand still meanwhile.</summary>
    void GiveBack();
}
