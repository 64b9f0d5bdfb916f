using System.Net;
using System.Runtime.CompilerServices;
using FlyMQ.Base.Threads;

namespace FlyMQ.Broker.Limits;

/// <summary>
/// Shares threads among addresses. Each address has a few places on the threads or in their queue, and its connections take them in turns. Otherwise every step of another client would wait behind all
/// of them. Safe to call from any thread.
/// </summary>
/// <param name="places">The places of one address. With one for each core it can still use the whole machine.</param>
/// <param name="threads">Null for the thread pool.</param>
public sealed class ThreadShares(int places, WorkThreads? threads = null)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<IPAddress, Line> _lines = [];

    /// <summary>The shares of <see cref="WorkThreads.FileReaders"/>. One address leaves a third of them to others.</summary>
    public static ThreadShares FileReaders { get; } = OfReaders(WorkThreads.FileReaders);

    public static ThreadShares OfReaders(WorkThreads readers) => new(readers.MaxThreads * 2 / 3, readers);

    /// <summary>The caller goes on on one of the threads until its next wait, after the connections of its address that were there before it.</summary>
    public Turn YieldAsync(IPAddress network) => new(this, network);

    private void Add(IPAddress network, Action continuation)
    {
        Line? line;
        lock (_lock)
        {
            if (!_lines.TryGetValue(network, out line))
            {
                _lines[network] = line = new Line(this, network);
            }

            line.Waiting.Enqueue(continuation);
            if (line.Places == places)
            {
                return;
            }

            line.Places++;
        }

        Queue(line);
    }

    private void Queue(Line line)
    {
        if (threads is null)
        {
            ThreadPool.UnsafeQueueUserWorkItem(line, preferLocal: false);
        }
        else
        {
            threads.Add(line.Execute);
        }
    }

    private void RunNext(Line line)
    {
        Action? next;
        lock (_lock)
        {
            line.Waiting.TryDequeue(out next);
        }

        next?.Invoke();
        lock (_lock)
        {
            if (line.Waiting.Count == 0)
            {
                if (--line.Places == 0)
                {
                    _lines.Remove(line.Network);
                }

                return;
            }
        }

        Queue(line);
    }

    /// <summary>The result of <see cref="YieldAsync"/>, to be awaited.</summary>
    public readonly struct Turn(ThreadShares shares, IPAddress network) : ICriticalNotifyCompletion
    {
        public bool IsCompleted => false;

        public Turn GetAwaiter() => this;

        public void GetResult()
        {
        }

        public void OnCompleted(Action continuation) => shares.Add(network, continuation);

        public void UnsafeOnCompleted(Action continuation) => shares.Add(network, continuation);
    }

    private sealed class Line(ThreadShares shares, IPAddress network) : IThreadPoolWorkItem
    {
        public IPAddress Network => network;

        public Queue<Action> Waiting { get; } = new();

        /// <summary>How often the line is on the threads or in their queue.</summary>
        public int Places { get; set; }

        public void Execute() => shares.RunNext(this);
    }
}
