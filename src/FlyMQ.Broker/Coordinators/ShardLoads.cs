using FlyMQ.Coordination.Groups;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Limits the shards that load at a time. A load passes through the history of its log, and the histories of all shards may take more memory than the machine has. Large logs never take the last place, so
/// that the groups of small ones do not wait for minutes. They do wait for a large log while the memory is full.
/// </summary>
/// <param name="places">The number of shards that may load at a time; 2 at least.</param>
/// <param name="memories">The kinds of memory that loads fill.</param>
public sealed class ShardLoads(int places, params GroupMemory[] memories)
{
    /// <summary>A log of this size loads in about a second.</summary>
    public const long LargeBytes = 32 << 20;

    private readonly SemaphoreSlim _all = new(places), _large = new(places - 1);

    /// <summary>The one load that holds this may go on while the memory is full.</summary>
    private readonly SemaphoreSlim _overdraft = new(1);

    private bool IsAnyMemoryFull => Array.Exists(memories, static memory => memory.Used > memory.Limit);

    /// <inheritdoc cref="GroupMemory.Expect"/>
    public void Expect(long logBytes)
    {
        foreach (var memory in memories)
        {
            memory.Expect(logBytes);
        }
    }

    /// <summary>Waits for a place.</summary>
    /// <param name="logBytes">The size of the shard's log.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async ValueTask<Place> TakeAsync(long logBytes, CancellationToken cancellation)
    {
        var isLarge = logBytes >= LargeBytes;
        var place = new Place(this, isLarge);
        if (isLarge)
        {
            await _large.WaitAsync(cancellation).ConfigureAwait(false);
        }

        try
        {
            await _all.WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (isLarge)
        {
            _large.Release();
            throw;
        }

        return place;
    }

    /// <summary>The place of one load. Dispose it once, when the load has ended.</summary>
    public sealed class Place(ShardLoads loads, bool isLarge) : IDisposable
    {
        private bool _hasOverdraft;

        /// <summary>Waits if the memory is full and another load already goes beyond it. The size of a log does not tell how much memory its history takes, so places are not enough.</summary>
        public async ValueTask WaitForMemoryAsync(CancellationToken cancellation)
        {
            if (!_hasOverdraft && loads.IsAnyMemoryFull)
            {
                await loads._overdraft.WaitAsync(cancellation).ConfigureAwait(false);
                _hasOverdraft = true;
            }
        }

        public void Dispose()
        {
            if (_hasOverdraft)
            {
                loads._overdraft.Release();
            }

            loads._all.Release();
            if (isLarge)
            {
                loads._large.Release();
            }
        }
    }
}
