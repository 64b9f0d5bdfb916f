using FlyMQ.Broker.Dispatch;

namespace FlyMQ.Broker.Coordinators;

/// <summary>
/// Counts one answer while shards build it. A request of a hundred bytes can ask for megabytes, and those stay until the slowest shard has answered. Dispose the room when the handler
/// returns, because the connection counts the answer from then on. Several shards may use it at once.
/// </summary>
/// <param name="all">The memory of all unfinished answers. The answers of one address leave room for others.</param>
internal sealed class AnswerRoom(MemoryBudget all, ClientInfo client, CoordinatorEvents events) : IDisposable
{
    /// <summary>An answer up to this size is never refused. Each connection has one at most.</summary>
    private const int FreeBytes = 8 << 10;

    /// <summary>Only the first part of an answer may pass this size. So a client that asks again for the refused parts gets them all in the end.</summary>
    private const long MaxBytes = 16 << 20;

    private readonly Lock _lock = new();
    private readonly List<MemoryBudget.Share> _shares = [];
    private long _objectBytes;
    private long _answerBytes;
    private volatile bool _isFull;

    /// <summary>True once no further part fits. Later parts need not be built.</summary>
    public bool IsFull => _isFull;

    /// <summary>Counts a part of the answer.</summary>
    /// <param name="objectBytes">The memory of the part's own objects.</param>
    /// <param name="sharedBytes">The length of the texts that it shares with its group. They take memory only in the encoded answer.</param>
    /// <returns>False if the part has to be dropped, and its client to ask again.</returns>
    public bool TryTake(long objectBytes, long sharedBytes = 0)
    {
        lock (_lock)
        {
            var isFirst = _answerBytes == 0;
            _answerBytes += objectBytes + sharedBytes;
            var fits = !_isFull && (isFirst || _answerBytes <= MaxBytes) && TryHold(objectBytes);
            _isFull = !fits || _answerBytes > MaxBytes;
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
        _objectBytes += bytes;
        if (bytes == 0 || _objectBytes <= FreeBytes)
        {
            return true;
        }

        if (all.TryHold(bytes, client.Network) is not { } share)
        {
            events.NoRoomForAnswer(client.Remote);
            return false;
        }

        _shares.Add(share);
        return true;
    }
}
