using System.Runtime.ExceptionServices;

namespace FlyMQ.Storage.Recovery;

/// <summary>Works on many logs at once at a start. Each takes some small reads, and the disk does many of those in the time of one.</summary>
/// <param name="onOwnThread">Runs work that blocks. A simulation runs it at once.</param>
/// <param name="handles">The most log files that may be open. Each thread has some open.</param>
/// <param name="cancellation">Gives the start up.</param>
internal sealed class ManyAtOnce(Func<Action, Task> onOwnThread, int handles, CancellationToken cancellation)
{
    private const int MaxThreads = 16, ItemsOfThread = 8, HandlesOfThread = 4;

    /// <summary>Returns when no thread works any more. After an exception no further item is begun, and that of the earliest item is thrown.</summary>
    public void ForEach<T>(IReadOnlyList<T> items, Action<T> work)
    {
        var next = -1;
        var failures = new ExceptionDispatchInfo?[items.Count];
        var threads = Math.Clamp(Math.Min(items.Count / ItemsOfThread, handles / HandlesOfThread), 1, MaxThreads);
        var others = Enumerable.Range(0, threads - 1).Select(_ => onOwnThread(Work)).ToArray();
        Work();
        Task.WaitAll(others, CancellationToken.None);
        Array.Find(failures, failure => failure is not null)?.Throw();

        void Work()
        {
            while (Interlocked.Increment(ref next) is var i && i < items.Count)
            {
                try
                {
                    cancellation.ThrowIfCancellationRequested();
                    work(items[i]);
                }
                catch (Exception e)
                {
                    failures[i] = ExceptionDispatchInfo.Capture(e);
                    Volatile.Write(ref next, items.Count);
                }
            }
        }
    }
}
