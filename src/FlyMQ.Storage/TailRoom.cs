using FlyMQ.Storage.Journal;

namespace FlyMQ.Storage;

/// <summary>The memory that tails may take (<c>storage.tail_memory_bytes</c>), and the producers that wait until the settler has given some of it back. Safe to call from any thread.</summary>
internal sealed class TailRoom
{
    private const long LeastWriteBackBytes = 4 << 20;

    private readonly ChunkPool _chunks;
    private readonly long _limitBytes;
    private readonly Lock _lock = new();
    private TaskCompletionSource? _room;
    private bool _isOver;

    public TailRoom(ChunkPool chunks, long limitBytes)
    {
        (_chunks, _limitBytes) = (chunks, limitBytes);
        chunks.Returned = OnChunkReturned;
    }

    /// <summary>True while producers have to wait.</summary>
    public bool IsTaken => _chunks.BytesOut > _limitBytes;

    /// <summary>True when the settler does not keep up.</summary>
    public bool IsHalfTaken => _chunks.BytesOut > _limitBytes / 2;

    /// <summary>True when the settler should not wait for its next turn.</summary>
    public bool IsFilling => _chunks.BytesOut > _limitBytes / 4;

    /// <summary>
    /// The most bytes that the settler may have on their way to the disk. Producers wait behind them, so it is little at first, and more the nearer the tails are to their limit, where producers would wait for
    /// the settler itself.
    /// </summary>
    public long WriteBackBytes => LeastWriteBackBytes + Math.Max(0, (_chunks.BytesOut - (_limitBytes / 4)) / 16);

    /// <summary>Completes when there is room, or when nobody will make any (<see cref="EndWaits"/>).</summary>
    /// <param name="wakeSettler">Called once the wait has begun.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public ValueTask WaitAsync(Action wakeSettler, CancellationToken cancellation)
    {
        Task room;
        lock (_lock)
        {
            if (_isOver)
            {
                return ValueTask.CompletedTask;
            }

            _room ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            room = _room.Task;
        }

        wakeSettler();
        // A chunk may have come back between the two looks.
        OnChunkReturned();
        return new ValueTask(room.WaitAsync(cancellation));
    }

    /// <summary>The store has failed or closes: it ends the waits that it finds, and there are no later ones.</summary>
    public void EndWaits()
    {
        lock (_lock)
        {
            _isOver = true;
            _room?.TrySetResult();
        }
    }

    private void OnChunkReturned()
    {
        if (IsTaken)
        {
            return;
        }

        TaskCompletionSource? room;
        lock (_lock)
        {
            room = _room;
            _room = null;
        }

        room?.TrySetResult();
    }
}
