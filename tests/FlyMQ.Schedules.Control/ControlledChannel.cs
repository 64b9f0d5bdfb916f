using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;

namespace FlyMQ.Schedules.Control;

public static class ControlledChannel
{
    public static ControlledChannel<T> CreateBounded<T>(BoundedChannelOptions options) => new(options.Capacity);
}

public abstract class ControlledChannel<TWrite, TRead>
{
    public ControlledChannel<TRead> Reader => (ControlledChannel<TRead>)(object)this;

    public ControlledChannel<TWrite> Writer => (ControlledChannel<TWrite>)(object)this;
}

/// <summary>Stands in for .NET's bounded channel and both its ends, whose waits Coyote does not control. Threads pause around it.</summary>
public sealed class ControlledChannel<T>(int capacity) : ControlledChannel<T, T>
{
    private readonly object _gate = new();
    private readonly Queue<T> _items = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private bool _complete;

    public int Count
    {
        get
        {
            Pauses.Pass();
            lock (_gate)
            {
                return _items.Count;
            }
        }
    }

    public bool TryWrite(T item)
    {
        Pauses.Pass();
        lock (_gate)
        {
            if (_complete || _items.Count == capacity)
            {
                return false;
            }

            _items.Enqueue(item);
            Changed();
            return true;
        }
    }

    public async ValueTask WriteAsync(T item, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        while (!TryWrite(item))
        {
            Task changed;
            lock (_gate)
            {
                if (_complete)
                {
                    throw new ChannelClosedException();
                }

                if (_items.Count < capacity)
                {
                    continue;
                }

                changed = _changed.Task;
            }

            await changed;
        }
    }

    public async ValueTask<bool> WaitToReadAsync(CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        while (true)
        {
            Task changed;
            lock (_gate)
            {
                if (_items.Count > 0 || _complete)
                {
                    return _items.Count > 0;
                }

                changed = _changed.Task;
            }

            await changed;
        }
    }

    public bool TryRead([MaybeNullWhen(false)] out T item)
    {
        Pauses.Pass();
        lock (_gate)
        {
            var read = _items.TryDequeue(out item);
            if (read)
            {
                Changed();
            }

            return read;
        }
    }

    public bool TryComplete(Exception? error)
    {
        if (error is not null)
        {
            throw new NotSupportedException("The stand-in passes no error on.", error);
        }

        Pauses.Pass();
        lock (_gate)
        {
            if (_complete)
            {
                return false;
            }

            _complete = true;
            Changed();
            return true;
        }
    }

    // Under the lock.
    private void Changed()
    {
        _changed.SetResult();
        _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
