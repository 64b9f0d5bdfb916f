using FlyMQ.Broker.Coordinators;
using FlyMQ.Broker.Limits;
using FlyMQ.Broker.Requests;

namespace FlyMQ.Broker.Groups;

/// <summary>
/// Counts one answer while shards build it. A request of a hundred bytes can ask for megabytes, and those stay until the slowest shard has answered. Dispose the room when the handler
/// returns, because the connection counts the answer from then on. Several shards may use it at once.
/// </summary>
/// <param name="shared">The memory of all unfinished answers. The answers of one address leave room for others.</param>
/// <param name="reserve">Further memory for answers of ordinary size. A lag monitor can fill the shared memory with one answer, and consumers still need their offsets then.</param>
/// <param name="maxBytes">Only the first part of an answer may pass this size. So no part is refused for its size alone.</param>
public sealed class AnswerRoom(MemoryBudget shared, MemoryBudget reserve, long maxBytes, ClientInfo client, CoordinatorEvents events) : IDisposable
{
    /// <summary>An answer up to this size is never refused. Each connection has one at most.</summary>
    private const int FreeBytes = 8 << 10;

    /// <summary>A consumer's answer is smaller.</summary>
    private const int OrdinaryBytes = 256 << 10;

    private readonly Lock _lock = new();
    private readonly List<MemoryBudget.Share> _shares = [];
    private long _bytes;
    private volatile bool _isFull;

    /// <summary>True once no further part fits. Later parts need not be built.</summary>
    public bool IsFull => _isFull;

    /// <summary>Counts a part of the answer.</summary>
    /// <param name="bytes">All memory that the part keeps, also what it shares with its group. The group may replace that at any moment, and then counts it no longer.</param>
    /// <returns>False if the part has to be dropped, and its client to ask again.</returns>
    public bool TryTake(long bytes)
    {
        lock (_lock)
        {
            var isFirst = _bytes == 0;
            _bytes += bytes;
            var fits = !_isFull && (isFirst || _bytes <= maxBytes) && TryHold(bytes);
            _isFull = !fits || _bytes > maxBytes;
            return fits;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            // A shard may still be at work for a client that has gone.
            _isFull = true;
            _shares.ForEach(share => share.Dispose());
        }
    }

    private bool TryHold(long bytes)
    {
        if (bytes == 0 || _bytes <= FreeBytes)
        {
            return true;
        }

        var share = shared.TryHold(bytes, client.Network) ?? (_bytes <= OrdinaryBytes ? reserve.TryHold(bytes, client.Network) : null);
        if (share is null)
        {
            events.NoRoomForAnswer(client.Remote);
            return false;
        }

        _shares.Add(share);
        return true;
    }
}
