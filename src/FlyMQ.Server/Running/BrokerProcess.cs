using FlyMQ.Base.Files;
using FlyMQ.Broker.Network;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Observability.Process;
using FlyMQ.Server.Commands;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Server.Running;

/// <summary>Starts a broker.</summary>
/// <param name="watch">Told how far the recovery of its data is, and knows the verdict of the health checks.</param>
/// <param name="failed">Told the reason when the broker cannot go on and the process must end. During the start as well, which may then wait until it is cancelled.</param>
/// <exception cref="StartException">It cannot start for a reason that a person can mend.</exception>
internal delegate Task<IRunningBroker> StartBroker(
    BrokerOptions options, ILoggerFactory loggers, BrokerWatch watch, Action<string> failed, CancellationToken cancellation);

/// <summary>The life of the process: lock, start, serve, drain, end.</summary>
internal sealed class BrokerProcess(BrokerOptions options, IReadOnlyList<string> warnings, ILoggerFactory loggers, TextWriter output, string? notifySocket, TimeProvider time)
{
    /// <summary>How long a broker that is stopped, or failed, may take to let go of what it holds; the process ends either way.</summary>
    private static readonly TimeSpan LastWords = TimeSpan.FromSeconds(5);

    private readonly ServerEvents _events = new(loggers.CreateLogger("FlyMQ.Server"));
    private readonly BrokerWatch _watch = new(time);
    private readonly TaskCompletionSource<string> _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <returns>The exit code: 0 after a clean end, else 1.</returns>
    public async Task<int> RunAsync(StartBroker start, Task<string> asked)
    {
        var began = time.GetTimestamp();
        var notifier = new ServiceNotifier(notifySocket, _events);
        _events.Starting(ProductVersion.Text, options.Node.Id, options.DataDir, StorageKeys.Sync.WriteValue(options.Storage.Sync));
        foreach (var warning in warnings)
        {
            _events.Configuration(warning);
        }

        var handles = FileHandles.Raise(_events.FileHandles, _events.FewFileHandles);
        using var abandon = new CancellationTokenSource();
        try
        {
            HandleShares.RequireEnough(handles);
            using var folder = DataFolder.Open(options.DataDir);
            // Before recovery, so that a probe is told of it instead of being refused; and until the process ends.
            using var health = HealthEndpoint.Start(options.Health, folder.Path, _watch, OsFiles.Instance, loggers, time);
            var starting = start(options with { DataDir = folder.Path }, loggers, _watch, reason => _failed.TrySetResult(reason), abandon.Token);
            try
            {
                var ended = Task.WhenAny(_failed.Task, starting, asked);
                await notifier.TellWaitsAsync(ended, () => _watch.WaitsFor?.Invoke(), time);
                var first = await ended;
                if (first == _failed.Task)
                {
                    await abandon.CancelAsync();
                    return Fail(await _failed.Task);
                }

                if (first == asked)
                {
                    // Recovery of a large log may take minutes: a signal does not wait for it.
                    _watch.Draining();
                    await abandon.CancelAsync();
                }

                return await ServeAsync(await starting, folder.Path, notifier, asked, began);
            }
            finally
            {
                // On another thread: it may block, e.g. until a stop that was given up has closed the logs.
                await Task.WhenAny(Task.Run(async () => await (await starting).DisposeAsync()), Task.Delay(LastWords, time, CancellationToken.None));
            }
        }
        catch (OperationCanceledException) when (abandon.IsCancellationRequested)
        {
            return CommandLine.Ok;
        }
        catch (StartException error)
        {
            _events.CannotStart(OfFile(error) ?? error.Message, null);
            return CommandLine.Failed;
        }
        catch (Exception error)
        {
            var reason = ListenFailures.Explain(error, options) ?? OfFile(error);
            _events.CannotStart(reason ?? error.Message, reason is null ? error : null);
            return CommandLine.Failed;
        }
    }

    private async Task<int> ServeAsync(IRunningBroker broker, string dataDir, ServiceNotifier notifier, Task<string> asked, long began)
    {
        _watch.Serving(broker.Look, broker.SlowestRequests, broker.GiveBackMemory);
        _events.Ready(
            (long)time.GetElapsedTime(began).TotalMilliseconds, string.Join(", ", broker.Listeners.Select(l => $"{l.Name} {HostPort.Join(l.Advertised.Host, l.Advertised.Port)}")));
        notifier.Ready();
        if (options.Logging.Format == LogFormat.Text)
        {
            // Nobody waits for it: standard output may be a pipe that is not read. A thread of the pool would be missing there.
            _ = Task.Factory.StartNew(() => ShowBanner(broker, dataDir), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }

        if (await Task.WhenAny(_failed.Task, asked) == _failed.Task)
        {
            return Fail(await _failed.Task);
        }

        _watch.Draining();
        notifier.Stopping();
        return await StopAsync(broker, await asked);
    }

    // A user id of a container may have no name.
    private string? OfFile(Exception error) => FileFailures.Explain(error, Path.GetFullPath(options.DataDir), Environment.UserName is "" ? "USER" : Environment.UserName);

    private int Fail(string reason)
    {
        _watch.Failed(reason);
        _events.Failed(reason);
        return CommandLine.Failed;
    }

    private void ShowBanner(IRunningBroker broker, string dataDir)
    {
        try
        {
            Banner.Write(options, broker, broker.MetricsPort.GetAwaiter().GetResult(), dataDir, output);
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // Standard output may be closed, or a file on a full disk.
            _events.NoBanner(error.Message);
        }
    }

    private async Task<int> StopAsync(IRunningBroker broker, string signal)
    {
        var began = time.GetTimestamp();
        _events.Stopping(signal, options.Shutdown.TimeoutMs);
        using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(options.Shutdown.TimeoutMs), time);
        try
        {
            await broker.StopAsync(bound.Token).WaitAsync(bound.Token);
            _events.Stopped((long)time.GetElapsedTime(began).TotalMilliseconds);
            return CommandLine.Ok;
        }
        catch (OperationCanceledException)
        {
            _events.StoppedLate(options.Shutdown.TimeoutMs);
            return CommandLine.Failed;
        }
        catch (Exception error)
        {
            _events.StopFailed(error);
            return CommandLine.Failed;
        }
    }
}
