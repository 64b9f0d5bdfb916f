using FlyMQ.Coordination.Groups;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Places for shards that load. A shard that loads has in memory what its log had in the past, too: if all loaded at once, that could be more than the machine has. Large logs never take the last place, so
/// that the groups of small ones do not wait for minutes. They do wait for a large log while the memory is full.
/// </summary>
/// <param name="places">The number of shards that may load at a time; 2 at least.</param>
/// <param name="memories">The kinds of memory that loads fill.</param>
internal sealed class ShardLoads(int places, params GroupMemory[] memories)
{
    /// <summary>A log of this size loads in about a second.</summary>
    public const long LargeBytes = 32 << 20;

    private readonly SemaphoreSlim _all = new(places), _large = new(places - 1), _overdraft = new(1);

    /// <summary>True while the shards hold more than one of their limits. A load then needs the overdraft to go on.</summary>
    public bool IsMemoryFull => Array.Exists(memories, static memory => memory.Used > memory.Limit);

    /// <summary>Waits until no other load goes beyond the limit. The size of a log does not tell how much memory its history takes, so places are not enough.</summary>
    public Task TakeOverdraftAsync(CancellationToken cancellation) => _overdraft.WaitAsync(cancellation);

    public void GiveBackOverdraft() => _overdraft.Release();

    /// <summary>Waits for a place. <see cref="GiveBack"/> follows.</summary>
    /// <param name="logBytes">The size of the shard's log.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async ValueTask TakeAsync(long logBytes, CancellationToken cancellation)
    {
        if (logBytes >= LargeBytes)
        {
            await _large.WaitAsync(cancellation).ConfigureAwait(false);
        }

        try
        {
            await _all.WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (logBytes >= LargeBytes)
        {
            _large.Release();
            throw;
        }
    }

    /// <param name="logBytes">The size that was given to <see cref="TakeAsync"/>.</param>
    public void GiveBack(long logBytes)
    {
        _all.Release();
        if (logBytes >= LargeBytes)
        {
            _large.Release();
        }
    }
}
