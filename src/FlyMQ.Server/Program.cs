using System.Collections;
using FlyMQ.Base.Files;
using FlyMQ.Base.Platforms;
using FlyMQ.Broker.Limits;
using FlyMQ.Hosting.Composition;
using FlyMQ.Hosting.Options;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Commands;
using FlyMQ.Server.Logging;
using FlyMQ.Server.Running;

var memoryBytes = MemoryLimit.OfProcess();
var work = new WorkLimits(memoryBytes, Environment.ProcessorCount);
RuntimeThreads.Limit(work);

var environment = Environment.GetEnvironmentVariables().Cast<DictionaryEntry>()
    .ToDictionary(e => (string)e.Key, e => (string?)e.Value ?? "", StringComparer.Ordinal);

var output = new CommandOutput(Console.Out, Console.Error, environment) { MemoryBytes = memoryBytes, IsContainer = memoryBytes < MemoryLimit.OfMachine(), DiskBytesOf = DiskDefaults.DiskBytesOf };
output = output with { Surroundings = output.Surroundings with { OwnDataDir = DefaultDataFolder.IsMachinesDenied ? DefaultDataFolder.OfUser : null } };
var code = await CommandLine.RunAsync(args, output, async (options, warnings) =>
{
    if (options.Cluster.IsCluster)
    {
        // Heartbeats and fetches wake the pool all the time, for moments. Spinning would be a third of an idle node's CPU time.
        RuntimeThreads.StopSpinning();
    }

    Platform.Process.WatchCrashes();
    HomeFolder.Ensure();
    MemoryLimit.WidenHeap(memoryBytes);
    Platform.Process.LimitNativeHeap(work.NativeArenas);
    CryptoLibrary.LoadAhead();
    using var signals = new Signals();
    var (stream, isRedirected) = options.Logging.ToStandardOutput ? (Console.OpenStandardOutput(), Console.IsOutputRedirected) : (Console.OpenStandardError(), Console.IsErrorRedirected);
    using var logs = new BrokerLogs(stream, options.Logging, !isRedirected, TimeProvider.System) { HeapIsFull = Platform.Process.EndForFullHeap };
    var process = new BrokerProcess(options with { OpenBucket = _ => Stores.Open(options, TimeProvider.System) }, warnings, logs, Platform.Process.OpenOutput(), environment.GetValueOrDefault(ServiceNotifier.Variable), TimeProvider.System);
    return await process.RunAsync(
        (started, loggers, watch, failed, cancellation) => BrokerHost.StartAsync(started, loggers, logs.Levels, watch, failed, cancellation), signals.Asked);
});

// Not a return: a thread that still waits for something must not keep the process.
Environment.Exit(code);
