using System.Diagnostics;
using System.Runtime.InteropServices;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Brokers;

/// <summary>
/// One broker of a test: a real process on free ports of 127.0.0.1 over a temporary data folder. It can be stopped, killed and started
/// again over the same folder and port. Only processes started here are ever signalled.
/// </summary>
internal sealed class BrokerProcess : IAsyncDisposable
{
    // .NET has no names for these, and takes Linux's numbers.
    private const PosixSignal SigAlarm = (PosixSignal)14, SigStop = (PosixSignal)19;
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(60);
    private readonly BrokerSettings _settings;
    private readonly BrokerLog _log;
    private Process? _process;

    private BrokerProcess(BrokerSettings settings)
    {
        _settings = settings;
        Folder = Directory.CreateTempSubdirectory("flymq-compat-").FullName;
        Port = FreePorts.Take(8);
        _log = new BrokerLog(LogFile);
    }

    public string Folder { get; }

    public string DataFolder => Path.Combine(Folder, "data");

    public string LogFile => Path.Combine(Folder, "broker.log");

    public int Port { get; }

    public int HealthPort => Port + 2;

    public int MetricsPort => Port + 3;

    public int AdminPort => Port + 6;

    public int SchemaPort => Port + 7;

    public string Address => $"127.0.0.1:{Port}";

    public string LogTail => _log.Tail();

    public bool IsRunning => _process is { HasExited: false };

    /// <summary>The broker's own process, also when strace or taskset stand before it.</summary>
    public int Pid { get; private set; }

    /// <summary>The time from exec to the first answered request.</summary>
    public TimeSpan StartTime { get; private set; }

    /// <summary>A broker with its ports and folder, which <see cref="StartAgainAsync"/> starts.</summary>
    public static BrokerProcess Create(BrokerSettings settings) => new(settings);

    public static async Task<BrokerProcess> StartAsync(BrokerSettings? settings = null)
    {
        var broker = new BrokerProcess(settings ?? new BrokerSettings());
        try
        {
            broker._settings.Prepare?.Invoke(broker.DataFolder);
            await broker.StartAgainAsync();
            return broker;
        }
        catch
        {
            await broker.DisposeAsync();
            throw;
        }
    }

    public async Task StartAgainAsync()
    {
        var clock = Stopwatch.StartNew();
        List<string> command = [.. _settings.Wrapper, .. BrokerCommand.For(_settings.Target, this, _settings)];
        var start = new ProcessStartInfo(command[0], command.Skip(1)) { RedirectStandardOutput = true, RedirectStandardError = true, RedirectStandardInput = true };
        // The broker would warn that it knows no such key.
        start.Environment.Remove("FLYMQ_LONG");
        if (_settings.Target == BrokerTarget.ApacheKafka)
        {
            start.Environment["KAFKA_HEAP"] = "-Xms256m -Xmx512m";
            // A killed JVM leaves the native code that it unpacked. It goes with the broker's folder.
            start.Environment["KAFKA_OPTS"] = $"-Djava.io.tmpdir={Folder}";
        }

        _process = Process.Start(start) ?? throw new InvalidOperationException($"{command[0]} did not start");
        _log.Follow(_process);
        await ReadyProbe.WaitAsync(this, _settings.StartLimit);
        StartTime = clock.Elapsed;
        Pid = _settings.Wrapper.Count > 0 && ProcessFacts.Children(_process.Id) is [var child, ..] ? child : _process.Id;
    }

    /// <summary>Waits until one of the newest lines has this text. A line may arrive after the answer that it explains.</summary>
    public Task UntilLoggedAsync(string text) => Until.TrueAsync($"the broker logs '{text}'", () => LogTail.Contains(text, StringComparison.Ordinal), describe: () => $"\n{LogTail}");

    /// <summary>SIGKILL: nothing is drained, nothing is written any more.</summary>
    public async Task KillAsync()
    {
        Signal(PosixSignal.SIGKILL);
        await ExitedAsync();
    }

    /// <summary>SIGTERM and a clean end.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> StopAsync()
    {
        Signal(PosixSignal.SIGTERM);
        return await ExitedAsync();
    }

    /// <summary>SIGSTOP: its connections stay open, and it answers nothing until <see cref="Wake"/>.</summary>
    public void Hang() => Signal(SigStop);

    public void Wake() => Signal(PosixSignal.SIGCONT);

    /// <summary>SIGALRM, as the broker gets it when a crash does not end it.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> AlarmAsync()
    {
        Signal(SigAlarm);
        return await ExitedAsync();
    }

    /// <summary>Waits until the process has ended and its last line is in the log.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> ExitedAsync()
    {
        using var limit = new CancellationTokenSource(StopLimit);
        try
        {
            await _process!.WaitForExitAsync(limit.Token);
            return _process.ExitCode;
        }
        catch (OperationCanceledException)
        {
            throw new TimeoutException($"the broker did not end within {StopLimit.TotalSeconds} s\n{LogTail}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is { HasExited: false } process)
        {
            if (Pid != 0 && Pid != process.Id)
            {
                Signal(PosixSignal.SIGKILL);
            }

            process.Kill(entireProcessTree: true);
        }

        if (_process is not null)
        {
            // A process that has ended by itself may have left lines in its pipes.
            await ExitedAsync();
        }

        _log.Dispose();
        var secrets = _settings.Target == BrokerTarget.FlyMQ ? Secrets.ShownBy(LogFile, DataFolder) : [];
        if (Environment.GetEnvironmentVariable("FLYMQ_COMPAT_KEEP") is null or "")
        {
            Directory.Delete(Folder, recursive: true);
        }

        Assert.True(secrets.Count == 0, $"the broker has written secrets down:\n{string.Join('\n', secrets.Take(10))}");
    }

    private void Signal(PosixSignal signal)
    {
        if (Pid <= 0)
        {
            throw new InvalidOperationException("the broker does not run");
        }

        if (Process.TryGetProcessById(Pid, out var broker))
        {
            using (broker)
            {
                broker.Signal(signal);
            }
        }
    }
}
