using System.Net;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Metadata.Raft;

/// <summary>
/// The transport of a single node: it has no socket. Whoever connected would be a stranger. A stranger could append commands that no access rule and no audit trail sees, or use up the process'
/// file handles, because the library accepts connections without a limit.
/// </summary>
internal sealed class NoPeers : IConnectionListenerFactory, IConnectionFactory
{
    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) => ValueTask.FromResult<IConnectionListener>(new Listener(endpoint));

    public ValueTask<ConnectionContext> ConnectAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        ValueTask.FromException<ConnectionContext>(new InvalidOperationException($"A single node has no peer at {endpoint}."));

    private sealed class Listener(EndPoint address) : IConnectionListener
    {
        private readonly TaskCompletionSource<ConnectionContext?> _unbound = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public EndPoint EndPoint => address;

        public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) => new(_unbound.Task.WaitAsync(cancellationToken));

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

        public ValueTask DisposeAsync()
        {
            _unbound.TrySetResult(null);
            return ValueTask.CompletedTask;
        }
    }
}
