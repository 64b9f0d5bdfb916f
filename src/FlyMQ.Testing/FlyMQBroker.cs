using FlyMQ.Testing.Nodes;

namespace FlyMQ.Testing;

/// <summary>A real broker in this process, on a free port and with a temporary folder.</summary>
/// <example><code>await using var broker = await FlyMQBroker.StartAsync();</code></example>
public sealed class FlyMQBroker : FlyMQInstance
{
    private FlyMQBroker(NodeSet nodes)
        : base(nodes) { }

    /// <summary>Starts a broker, and returns when it serves clients and has its topics.</summary>
    /// <exception cref="ArgumentException">An option is wrong. The message says which, and what is accepted.</exception>
    /// <exception cref="InvalidOperationException">The broker cannot start, for example because a port is taken.</exception>
    public static async Task<FlyMQBroker> StartAsync(
        FlyMQOptions? options = null,
        CancellationToken cancellationToken = default
    ) => new(await NodeSet.StartAsync(count: 1, options ?? new(), cancellationToken).ConfigureAwait(false));

    /// <summary>Shuts the broker down in order. Its data and its port are kept. A stopped broker stays so.</summary>
    public Task StopAsync(CancellationToken cancellationToken = default) =>
        Nodes.StopAsync(Nodes.All[0], cancellationToken);

    /// <summary>Stops the broker if it runs, and starts it on the same port with the same data.</summary>
    public async Task RestartAsync(CancellationToken cancellationToken = default)
    {
        await StopAsync(cancellationToken).ConfigureAwait(false);
        await Nodes.StartAsync(Nodes.All[0], cancellationToken).ConfigureAwait(false);
    }
}
