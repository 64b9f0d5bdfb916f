using System.Runtime.CompilerServices;

namespace FlyMQ.Base.Threads;

/// <summary>
/// Threads for one kind of long work, such as reads that wait for the disk. The thread pool has about one thread for each core, and sends the answers to all producers, so such work must not take it.
/// Threads begin when they are needed, and end when they are idle. Each connection has at most one place in the queue. Safe to call from any thread.
/// </summary>
/// <param name="name">The name of the threads.</param>
/// <param name="maxThreads">The most requests that are worked on at a time.</param>
public sealed class WorkThreads(string name, int maxThreads)
{
    private static readonly TimeSpan LongestIdle = TimeSpan.FromSeconds(20);

    [ThreadStatic]
    private static WorkThreads? _ofThread;

    // A monitor, because idle threads wait on it.
    private readonly object _gate = new();
    private readonly Queue<Action> _waiting = new();
    private int _threads;
    private int _idle;
    private bool _hasEnded;

    /// <summary>The threads on which fetches read segments. There are enough that a few slow reads do not stop the others. Enter them by <c>ThreadShares.FileReaders</c>.</summary>
    public static WorkThreads FileReaders { get; } = new("flymq-reader", Math.Max(16, Environment.ProcessorCount) * 3 / 2);

    /// <summary>The threads of requests that have a place among the <c>HeavyWork</c>. There are more threads than places, so such a request does not wait again.</summary>
    public static WorkThreads Heavy { get; } = new("flymq-heavy", Math.Max(16, Environment.ProcessorCount));

    public int MaxThreads => maxThreads;

    /// <summary>True on one of these threads.</summary>
    public bool IsCurrent => _ofThread == this;

    /// <summary>The caller goes on on one of these threads, until its next wait.</summary>
    public Entry EnterAsync() => new(this);

    /// <summary>Other threads with the same name and number.</summary>
    public WorkThreads NewAlike() => new(name, maxThreads);

    /// <summary>From now on a thread ends as soon as it is idle. Work that comes later is still done.</summary>
    public void End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            Monitor.PulseAll(_gate);
        }
    }

    /// <summary>Runs something on one of these threads.</summary>
    public void Add(Action continuation)
    {
        lock (_gate)
        {
            _waiting.Enqueue(continuation);
            if (_waiting.Count <= _idle || _threads == maxThreads)
            {
                Monitor.Pulse(_gate);
                return;
            }

            _threads++;
        }

        try
        {
            new Thread(Run) { Name = name, IsBackground = true }.UnsafeStart();
        }
        catch (OutOfMemoryException)
        {
            // The process may have no further thread. It borrows one, because no other may be there to do the work.
            ThreadPool.UnsafeQueueUserWorkItem(static threads => threads.Run(TimeSpan.Zero), this, preferLocal: false);
        }
    }

    private void Run() => Run(LongestIdle);

    private void Run(TimeSpan longestIdle)
    {
        _ofThread = this;
        while (TryRunNext(longestIdle))
        {
        }

        _ofThread = null;
    }

    // A method of its own, so that an idle thread holds nothing of its last request.
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool TryRunNext(TimeSpan longestIdle)
    {
        Action? next;
        lock (_gate)
        {
            for (var isWoken = true; !_waiting.TryDequeue(out next);)
            {
                if (!isWoken || _hasEnded)
                {
                    _threads--;
                    return false;
                }

                _idle++;
                isWoken = Monitor.Wait(_gate, longestIdle);
                _idle--;
            }
        }

        next();
        return true;
    }

    /// <summary>The result of <see cref="EnterAsync"/>, to be awaited.</summary>
    public readonly struct Entry(WorkThreads threads) : ICriticalNotifyCompletion
    {
        public bool IsCompleted => threads.IsCurrent;

        public Entry GetAwaiter() => this;

        public void GetResult()
        {
        }

        public void OnCompleted(Action continuation) => threads.Add(continuation);

        public void UnsafeOnCompleted(Action continuation) => threads.Add(continuation);
    }
}
