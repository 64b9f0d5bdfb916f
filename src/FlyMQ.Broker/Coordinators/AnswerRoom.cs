using System.Net;
using FlyMQ.Broker.Dispatch;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Counts the objects of one answer while shards build it. A request of a hundred bytes can ask for megabytes, and those stay until the slowest shard has answered. Dispose the room when the handler
/// returns, because the connection counts the answer from then on. Several shards may use it at once.
/// </summary>
/// <param name="all">The memory of all unfinished answers.</param>
/// <param name="client">The answers of one address leave room for others.</param>
internal sealed class AnswerRoom(MemoryBudget all, IPAddress client) : IDisposable
{
    /// <summary>An answer up to this size is never refused. Each connection has one at most.</summary>
    private const int FreeBytes = 8 << 10;

    private readonly Lock _lock = new();
    private readonly List<MemoryBudget.Share> _shares = [];
    private long _takenBytes;
    private volatile bool _isFull;

    /// <summary>True once a part was refused. Later parts need not be built.</summary>
    public bool IsFull => _isFull;

    /// <summary>Counts a part of the answer.</summary>
    /// <returns>False if the part has to be dropped, and its client to ask again.</returns>
    public bool TryTake(long bytes)
    {
        lock (_lock)
        {
            if (!_isFull && bytes > 0 && _takenBytes + bytes > FreeBytes)
            {
                var share = all.TryHold(bytes, client);
                _isFull = share is null;
                _shares.AddRange(share is null ? [] : [share]);
            }

            _takenBytes += bytes;
            return !_isFull;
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
}
