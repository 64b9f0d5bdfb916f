using System.Net;
using FlyMQ.Broker.Network;
using Microsoft.AspNetCore.Connections;

namespace FlyMQ.Broker.Tests.Network;

public sealed class PacedAcceptsTests
{
    [Fact]
    public async Task A_flood_is_accepted_only_as_fast_as_its_connections_begin()
    {
        var cancel = TestContext.Current.CancellationToken;
        var accepts = new PacedAccepts();
        await using var listener = await accepts.Over(new Flood()).BindAsync(new IPEndPoint(IPAddress.Loopback, 0), cancel);
        for (var i = 0; i < PacedAccepts.MaxQueued; i++)
        {
            Assert.Equal($"{i}", (await listener.AcceptAsync(cancel))!.ConnectionId);
        }

        var next = listener.AcceptAsync(cancel).AsTask();
        Assert.False(next.IsCompleted);
        accepts.Begin();
        Assert.Equal($"{PacedAccepts.MaxQueued}", (await next)!.ConnectionId);
    }

    private sealed class Flood : IConnectionListenerFactory, IConnectionListener
    {
        private int _accepted;

        public EndPoint EndPoint { get; } = new IPEndPoint(IPAddress.Loopback, 1);

        public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) => new(this);

        public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) => new(new DefaultConnectionContext($"{_accepted++}"));

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => default;

        public ValueTask DisposeAsync() => default;
    }
}
