using System.Runtime.CompilerServices;

namespace FlyMQ.Broker.Fetching;

/// <summary>
/// The threads on which fetches read segments. Such a read may wait for the disk. The thread pool has about one thread for each core, and sends the answers to all producers, so it must not wait.
/// Threads begin when they are needed, and end when they are idle. Each connection has at most one place in the queue. Safe to call from any thread.
/// </summary>
/// <param name="mostThreads">The most reads at a time.</param>
internal sealed class FileReaders(int mostThreads)
{
    private static readonly TimeSpan LongestIdle = TimeSpan.FromSeconds(20);

    [ThreadStatic]
    private static FileReaders? _ofThread;

    // A monitor, because idle threads wait on it.
    private readonly object _gate = new();
    private readonly Queue<Action> _waiting = new();
    private int _threads;
    private int _idle;

    /// <summary>Those of this process. There are enough that a few slow reads do not stop the others.</summary>
    public static FileReaders Shared { get; } = new(Math.Max(16, Environment.ProcessorCount));

    /// <summary>True on one of these threads.</summary>
    public bool IsCurrent => _ofThread == this;

    /// <summary>The caller goes on on one of these threads, until its next wait.</summary>
    public Entry EnterAsync() => new(this);

    private void Add(Action continuation)
    {
        lock (_gate)
        {
            _waiting.Enqueue(continuation);
            if (_waiting.Count <= _idle || _threads == mostThreads)
            {
                Monitor.Pulse(_gate);
                return;
            }

            _threads++;
        }

        try
        {
            new Thread(Run) { Name = "flymq-reader", IsBackground = true }.UnsafeStart();
        }
        catch (OutOfMemoryException)
        {
            // The process may have no further thread. It borrows one, because no other may be there to do the work.
            ThreadPool.UnsafeQueueUserWorkItem(static readers => readers.Run(TimeSpan.Zero), this, preferLocal: false);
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
                if (!isWoken)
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
    internal readonly struct Entry(FileReaders readers) : ICriticalNotifyCompletion
    {
        public bool IsCompleted => readers.IsCurrent;

        public Entry GetAwaiter() => this;

        public void GetResult()
        {
        }

        public void OnCompleted(Action continuation) => readers.Add(continuation);

        public void UnsafeOnCompleted(Action continuation) => readers.Add(continuation);
    }
}
