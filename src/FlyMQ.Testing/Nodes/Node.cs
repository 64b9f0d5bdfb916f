using FlyMQ.Broker.Logging;
using FlyMQ.Broker.Network;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Security;
using FlyMQ.Testing.Faults;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Testing.Nodes;

/// <summary>One broker with its folder and ports, over all its starts. Starts and stops take turns.</summary>
internal sealed class Node(EffectiveConfig config, ILoggerFactory loggers, ProduceFaults faults)
{
    private readonly BrokerOptions _options = config.Options!;
    private readonly SemaphoreSlim _turn = new(1);
    private volatile RunningNode? _running;
    private volatile InvalidOperationException? _failure;
    private volatile InvalidOperationException? _loggerFailure;

    public int Id => _options.Node.Id;

    public TestDisk Disk { get; } = new();

    /// <summary>Null while the node is stopped.</summary>
    public RunningNode? Running => _running;

    /// <summary>The first reason why the broker could not go on; null if there was none.</summary>
    public InvalidOperationException? Failure => _failure;

    /// <summary>The first exception of the user's logger; null if there was none.</summary>
    public InvalidOperationException? LoggerFailure => _loggerFailure;

    /// <param name="listener">Null for the first.</param>
    public string AddressOf(string? listener)
    {
        var found = _options.Listeners.FirstOrDefault(l =>
            l.Name.Equals(listener ?? l.Name, StringComparison.OrdinalIgnoreCase)
        )
            ?? throw new ArgumentException(
                $"There is no listener {listener}, only {string.Join(", ", _options.Listeners.Select(l => l.Name))}.",
                nameof(listener)
            );
        return HostPort.Join(found.Advertised.Host, found.Advertised.Port ?? found.Address.Port);
    }

    public string RegistryUrl =>
        _options.Schemas is { Enabled: true, Listen: var listen } schemas
            ? $"{(schemas.Tls ? "https" : "http")}://{HostPort.Join(listen.IsEveryAddress ? "localhost" : listen.Host, listen.Port)}"
            : throw new InvalidOperationException("The schema registry is off (schemas.enabled).");

    public void DropConnections() => _running?.Host.Kafka.AbortConnections();

    public async Task StartAsync(Wait wait)
    {
        await _turn.WaitAsync(wait.Token);
        try
        {
            wait.Token.ThrowIfCancellationRequested();
            var user = _options.Authorization is { SuperUsers: [var first, ..] }
                ? first
                : Principal.User(AdminUser.Name);
            _running ??= new RunningNode(await StartHostAsync(wait), user);
        }
        finally
        {
            _turn.Release();
        }
    }

    /// <param name="inOrder">Null to end at once, without a controlled shutdown.</param>
    public async Task StopAsync(Wait? inOrder)
    {
        await _turn.WaitAsync(inOrder?.Token ?? CancellationToken.None);
        var running = _running;
        _running = null;
        try
        {
            using var quick = Disk.SuspendDelay();
            await using (running)
            {
                if (running is not null && inOrder is not null)
                {
                    inOrder.Reason = $"Node {Id} has not stopped in order.";
                    await running.Host.StopAsync(inOrder.Token);
                }
            }
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<BrokerHost> StartHostAsync(Wait wait)
    {
        var levels = new LogLevels(_options.Logging.Level);
        var own = new NodeLoggers(loggers, levels, _options.Cluster.IsCluster ? $"Node {Id}: " : "", error =>
            _loggerFailure ??= new($"The logger has thrown: {error.Message}", error)
        );
        var events = new ServerEvents(own.CreateLogger("FlyMQ.Server"));
        foreach (var warning in config.Warnings)
        {
            events.Configuration(warning);
        }

        // Not disposed: the node may fail at any later time.
        var failed = new CancellationTokenSource();
        using var starting = CancellationTokenSource.CreateLinkedTokenSource(wait.Token, failed.Token);
        using var quick = Disk.SuspendDelay();
        var watch = new BrokerWatch(TimeProvider.System);
        try
        {
            FolderRights.Create(_options.DataDir);
            var embedding = new Embedding((handler, lookup) => new FailingProduceHandler(handler, lookup, faults));
            var host = (BrokerHost)
                await BrokerHost.StartAsync(
                    _options,
                    own,
                    levels,
                    watch,
                    Fail,
                    TimeProvider.System,
                    Disk,
                    starting.Token,
                    embedding
                );
            watch.Serving(host.Look, host.SlowestRequests);
            return host;
        }
        catch (OperationCanceledException)
        {
            if (failed.IsCancellationRequested)
            {
                throw _failure!;
            }

            wait.Reason = $"Node {Id} has not started. {watch.WaitsFor?.Invoke()}".TrimEnd();
            throw;
        }
        catch (Exception error)
        {
            throw new InvalidOperationException($"Node {Id} cannot start: {error.Message}", error);
        }

        void Fail(string reason)
        {
            _failure ??= new InvalidOperationException($"Node {Id} has failed: {reason}");
            events.Failed(reason);
            _ = failed.CancelAsync();
        }
    }
}
