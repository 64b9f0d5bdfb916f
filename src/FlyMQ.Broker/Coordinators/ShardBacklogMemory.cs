using System.Net;
using FlyMQ.Protocol;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Limits the memory of requests that wait for their turn, or for room in their shards' logs, of all shards together. They are decoded, so <c>RequestMemory</c> does not count them any more.
/// Answers that wait for a flush count as waiting for the log. An address gets no more once it holds as much as is free. Safe to use from any thread.
/// </summary>
/// <param name="limit">The most that one address holds. All together hold twice as much, besides those that hold little.</param>
public sealed class ShardBacklogMemory(long limit = 64 << 20)
{
    /// <summary>Ordinary commits are no larger. A quarter of the memory is for them alone, so that large requests do not keep them out.</summary>
    private const long SmallBytes = 64 << 10;

    /// <summary>An address may hold so much, whatever others hold. That is enough for some heartbeats, whose members would be thrown out if they were refused.</summary>
    private const long SureBytes = 16 << 10;

    /// <summary>An address may hold so much while all together hold less than three times the limit. That is a commit of 5,000 partitions.</summary>
    private const long ModestBytes = 1 << 20;

    private readonly Lock _gate = new();
    private readonly Dictionary<IPAddress, long> _ofAddress = [];
    private long _used;

    /// <returns>False when too much waits.</returns>
    public bool TryTake<TShard>(in ShardWork<TShard> request) => TryTake(request.Bytes, request.Network);

    /// <param name="wanted">The memory that a request or an answer keeps while it waits.</param>
    /// <param name="network">The address that it counts for. Null for the broker's own work.</param>
    /// <returns>False when too much waits.</returns>
    public bool TryTake(long wanted, IPAddress? network)
    {
        var (bytes, address) = (Counted(wanted), network ?? IPAddress.None);
        if (bytes == 0)
        {
            return true;
        }

        lock (_gate)
        {
            var own = _ofAddress.GetValueOrDefault(address);
            var isModest = own + bytes <= (_used < 3 * limit ? ModestBytes : SureBytes);
            if (!isModest && _used + own + bytes > (bytes <= SmallBytes ? 2 * limit : 3 * limit / 2))
            {
                return false;
            }

            (_used, _ofAddress[address]) = (_used + bytes, own + bytes);
            return true;
        }
    }

    public void GiveBack<TShard>(in ShardWork<TShard> request) => GiveBack(request.Bytes, request.Network);

    public void GiveBack(long taken, IPAddress? network)
    {
        var (bytes, address) = (Counted(taken), network ?? IPAddress.None);
        if (bytes == 0)
        {
            return;
        }

        lock (_gate)
        {
            _used -= bytes;
            _ofAddress.AddTo(address, -bytes);
        }
    }

    // One request may be larger than the limit, if it is alone.
    private long Counted(long bytes) => Math.Min(bytes, limit);
}
