using FlyMQ.Verification.Running;
using FlyMQ.Verification.Wire;

namespace FlyMQ.Verification.Actors;

/// <summary>A client's connections, one for each node that it has used. Not thread-safe.</summary>
internal sealed class Connections(Load load, string clientId) : IDisposable
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan Backoff = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<int, BrokerConnection> _open = [];

    /// <summary>The client leaves a node that hangs. Other clients stay for what it says when it wakes up.</summary>
    public bool IsImpatient { get; init; }

    /// <returns>Null, after a pause, if that node of a cluster is away.</returns>
    public async Task<BrokerConnection?> ToAsync(int node)
    {
        if (_open.TryGetValue(node, out var open))
        {
            return open;
        }

        if (await load.ConnectAsync(clientId, node) is not { } connection)
        {
            await Task.Delay(Backoff);
            return null;
        }

        connection.GivesUpAfter = IsImpatient ? RequestTimeout : null;
        return _open[node] = connection;
    }

    public void Drop(BrokerConnection connection)
    {
        _open.Remove(connection.Node);
        connection.Dispose();
    }

    public void Dispose() => _open.Values.ToList().ForEach(Drop);
}
