using System.Net;

namespace FlyMQ.Security.Users;

/// <summary>One line for each network. Its clients go on in the order in which they came. Safe to call from any thread.</summary>
/// <param name="atOnce">The clients of one network that have a turn at the same time.</param>
public sealed class NetworkLines(int atOnce = 1)
{
    private readonly Lock _lock = new();

    /// <summary>The networks of which a client has its turn.</summary>
    private readonly Dictionary<IPAddress, Line> _lines = [];

    /// <summary>Waits for the client's turn. <see cref="Leave"/> ends the turn.</summary>
    public async ValueTask EnterAsync(IPAddress network, CancellationToken cancellation)
    {
        LinkedListNode<TaskCompletionSource> waiting;
        lock (_lock)
        {
            if (!_lines.TryGetValue(network, out var line))
            {
                _lines[network] = line = new Line();
            }

            if (line.Turns < atOnce)
            {
                line.Turns++;
                return;
            }

            waiting = line.Waiting.AddLast(new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        }

        using var gone = cancellation.Register(() =>
        {
            lock (_lock)
            {
                if (waiting.List is { } line)
                {
                    line.Remove(waiting);
                    waiting.Value.SetCanceled(cancellation);
                }
            }
        });
        await waiting.Value.Task.ConfigureAwait(false);
    }

    public void Leave(IPAddress network)
    {
        lock (_lock)
        {
            var line = _lines[network];
            if (line.Waiting.First is { } next)
            {
                line.Waiting.Remove(next);
                next.Value.SetResult();
            }
            else if (--line.Turns == 0)
            {
                _lines.Remove(network);
            }
        }
    }

    private sealed class Line
    {
        public int Turns { get; set; }

        public LinkedList<TaskCompletionSource> Waiting { get; } = [];
    }
}
