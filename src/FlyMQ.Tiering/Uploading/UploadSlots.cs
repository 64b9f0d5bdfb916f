namespace FlyMQ.Tiering.Uploading;

/// <summary>
/// The memory of the ranges that a node uploads. Unlike a <see cref="SemaphoreSlim"/>, it goes on with a waiter on the
/// thread that frees a slot, so a simulation's seed repeats it. Any thread.
/// </summary>
internal sealed class UploadSlots(int slots, int bytes)
{
    private const int IdleRounds = 60;

    private readonly Lock _gate = new();
    private readonly Queue<TaskCompletionSource<byte[]>> _waiters = new();
    private readonly Stack<byte[]> _spare = new();
    private int _taken;
    private int _idleRounds;

    public Task<byte[]> TakeAsync()
    {
        lock (_gate)
        {
            _idleRounds = 0;
            if (_taken < slots)
            {
                var slot = _spare.TryPop(out var spare) ? spare : GC.AllocateUninitializedArray<byte>(bytes);
                _taken++;
                return Task.FromResult(slot);
            }

            var waiter = new TaskCompletionSource<byte[]>();
            _waiters.Enqueue(waiter);
            return waiter.Task;
        }
    }

    public void GiveBack(byte[] slot)
    {
        TaskCompletionSource<byte[]>? next;
        lock (_gate)
        {
            if (!_waiters.TryDequeue(out next))
            {
                _taken--;
                _spare.Push(slot);
            }
        }

        next?.SetResult(slot);
    }

    /// <summary>Called once a round. A node that uploads nothing gives the memory back.</summary>
    public void Trim()
    {
        lock (_gate)
        {
            if (_spare.Count > 0 && ++_idleRounds >= IdleRounds)
            {
                _spare.Clear();
            }
        }
    }
}
