using System.Net;
using System.Runtime.CompilerServices;

namespace FlyMQ.Broker.Network;

/// <summary>
/// Connections that have used up their time on a thread, and have more requests. Each address has a few places in the thread pool's queue, and its connections share them in turns. Otherwise every step
/// of another client would wait behind all of them. Safe to call from any thread.
/// </summary>
/// <param name="places">The places of one address. With one for each core it can still use the whole machine.</param>
internal sealed class BusyConnections(int places)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<IPAddress, Line> _lines = [];

    /// <summary>The caller goes on in the thread pool, after the busy connections of its address that were there before it.</summary>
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

        line.Queue();
    }

    private void RunNext(Line line)
    {
        Action? next;
        lock (_lock)
        {
            if (!line.Waiting.TryDequeue(out next))
            {
                if (--line.Places == 0)
                {
                    _lines.Remove(line.Network);
                }

                return;
            }
        }

        next();
        line.Queue();
    }

    /// <summary>The result of <see cref="YieldAsync"/>, to be awaited.</summary>
    internal readonly struct Turn(BusyConnections connections, IPAddress network) : ICriticalNotifyCompletion
    {
        public bool IsCompleted => false;

        public Turn GetAwaiter() => this;

        public void GetResult()
        {
        }

        public void OnCompleted(Action continuation) => connections.Add(network, continuation);

        public void UnsafeOnCompleted(Action continuation) => connections.Add(network, continuation);
    }

    private sealed class Line(BusyConnections connections, IPAddress network) : IThreadPoolWorkItem
    {
        public IPAddress Network => network;

        public Queue<Action> Waiting { get; } = new();

        /// <summary>How often the line is in the pool's queue or on its threads.</summary>
        public int Places { get; set; }

        public void Queue() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);

        public void Execute() => connections.RunNext(this);
    }
}
