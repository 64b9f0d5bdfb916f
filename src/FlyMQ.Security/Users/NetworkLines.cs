using System.Net;

namespace FlyMQ.Security.Users;

/// <summary>One line for each network. Its clients go on one at a time, in the order in which they came. Safe to call from any thread.</summary>
internal sealed class NetworkLines
{
    private readonly Lock _lock = new();

    /// <summary>The networks of which a client has its turn, each with the clients that wait.</summary>
    private readonly Dictionary<IPAddress, LinkedList<TaskCompletionSource>> _lines = [];

    /// <summary>Waits for the client's turn. <see cref="Leave"/> ends the turn.</summary>
    public async ValueTask EnterAsync(IPAddress network, CancellationToken cancellation)
    {
        LinkedListNode<TaskCompletionSource> waiting;
        lock (_lock)
        {
            if (!_lines.TryGetValue(network, out var line))
            {
                _lines[network] = [];
                return;
            }

            waiting = line.AddLast(new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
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
            if (line.First is not { } next)
            {
                _lines.Remove(network);
                return;
            }

            line.Remove(next);
            next.Value.SetResult();
        }
    }
}
