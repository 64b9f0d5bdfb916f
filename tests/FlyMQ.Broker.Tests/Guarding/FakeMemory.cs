using FlyMQ.Broker.Limits;

namespace FlyMQ.Broker.Tests.Guarding;

/// <summary>A process of 1,600 MiB whose use the test chooses. Its memory is low above 1,000, and claims may fill it to 1,300.</summary>
internal sealed class FakeMemory : IProcessMemory
{
    public const long Mebi = 1 << 20, Limit = 1600 * Mebi;

    private volatile int _neededMb, _garbageMb;
    private int _collections;

    public int NeededMb { get => _neededMb; set => _neededMb = value; }

    /// <summary>This part goes when memory is given back.</summary>
    public int GarbageMb { get => _garbageMb; set => _garbageMb = value; }

    public int Collections => Volatile.Read(ref _collections);

    public Exception? Failure { get; set; }

    public long UsedBytes => Failure is null ? (_neededMb + _garbageMb) * Mebi : throw Failure;

    public void GiveBack()
    {
        _garbageMb = 0;
        Interlocked.Increment(ref _collections);
    }
}
