using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Verification.Running;

/// <summary>
/// The real broker as a process that is killed, stopped and started again over one data folder and port. Each start begins a life; lives are numbered from 1.
/// One task starts and ends it, all others wait for it to be up.
/// </summary>
internal sealed class BrokerUnderTest : IAsyncDisposable
{
    // .NET has no name for it, and takes Linux's number.
    private const PosixSignal SigStop = (PosixSignal)19;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    private readonly Lock _gate = new();
    private TaskCompletionSource<int> _up = NewSignal();
    private Process? _process;

    public BrokerUnderTest(string binary, string? folder = null, string host = "127.0.0.1")
    {
        Binary = binary;
        Folder = (folder is null ? Directory.CreateTempSubdirectory("flymq-verify-") : Directory.CreateDirectory(folder)).FullName;
        Host = host;
        Port = FreePorts.Take(5);
    }

    /// <summary>Holds the data folder and the broker's log.</summary>
    public string Folder { get; }
    public string LogFile => Path.Combine(Folder, "broker.log");
    public string Host { get; }
    /// <summary>The port for clients. The next one is for other nodes.</summary>
    public int Port { get; }
    public int HealthPort => Port + 2;
    public int AdminPort => Port + 4;

    /// <summary>The port of a second listener for clients, named <c>guarded</c>. Null for none.</summary>
    public int? GuardedPort { get; set; }

    /// <summary>The port of the schema registry. 0 for any.</summary>
    public int RegistryPort { get; set; }

    /// <summary>The program of the next start.</summary>
    public string Binary { get; set; }

    /// <summary>The number of the present life, or of the last one.</summary>
    public int Life { get; private set; }

    /// <summary>A mount point may be here: the data is one folder below.</summary>
    public string DataFolder => Path.Combine(Folder, "disk");

    /// <summary>The value of <c>storage.sync</c> at the last start.</summary>
    public string Sync { get; private set; } = "";

    /// <summary>Of the present life, or of the last one.</summary>
    public int ProcessId => _process!.Id;

    public bool HasEnded => _process is not { HasExited: false };

    /// <summary>No thread runs. After <see cref="Pause"/> each one first ends the write that it is in.</summary>
    public bool IsStill
    {
        get
        {
            try
            {
                return HasEnded || Directory.GetDirectories($"/proc/{_process!.Id}/task").All(thread => File.ReadAllText($"{thread}/stat").Contains(") T ", StringComparison.Ordinal));
            }
            catch (IOException)
            {
                // A thread has just ended.
                return false;
            }
        }
    }

    /// <summary>Waits until the broker serves.</summary>
    /// <returns>Its life.</returns>
    public Task<int> UpAsync(CancellationToken cancel)
    {
        lock (_gate)
        {
            return _up.Task.WaitAsync(cancel);
        }
    }

    /// <summary>Starts the process and does not wait for it.</summary>
    /// <param name="wrapper">What stands before the broker's command line, and becomes the broker.</param>
    /// <param name="sync">The value of <c>storage.sync</c>.</param>
    /// <param name="settings">Further keys.</param>
    public void Start(IEnumerable<string> wrapper, string sync, IReadOnlyDictionary<string, string> settings)
    {
        Life++;
        Sync = sync;
        Dictionary<string, string> flags = new(settings)
        {
            ["data_dir"] = Path.Combine(DataFolder, "data"),
            ["listeners"] = Invariant($"clients={Host}:{Port}") + (GuardedPort is null ? "" : Invariant($",guarded={Host}:{GuardedPort}")),
            ["metadata.listen"] = Invariant($"{Host}:{Port + 1}"),
            ["health.listen"] = Invariant($"{Host}:{HealthPort}"),
            ["observability.metrics.listen"] = Invariant($"127.0.0.1:{Port + 3}"),
            ["admin.listen"] = Invariant($"127.0.0.1:{AdminPort}"),
            ["storage.sync"] = sync,
        };
        File.AppendAllText(LogFile, Invariant($"==== life {Life}: {string.Join(' ', flags.Select(f => $"--{f.Key}={f.Value}"))}\n"));
        // The shell opens the log and becomes the broker, so that no reader of a pipe can hold the broker up. In a session of its own it gets no Ctrl-C of the terminal's.
        var start = new ProcessStartInfo("/bin/sh", ["-c", "exec setsid \"$@\" >> \"$0\" 2>&1", LogFile, .. wrapper, Binary, .. flags.Select(f => $"--{f.Key}={f.Value}")]);
        // The runtime keeps sockets for diagnostics there, and a killed process cannot delete them.
        start.Environment["TMPDIR"] = Folder;
        // A variable, because an earlier release would refuse the flag.
        start.Environment["FLYMQ_SCHEMAS_LISTEN"] = Invariant($"127.0.0.1:{RegistryPort}");
        _process = Process.Start(start) ?? throw new InvalidOperationException($"{Binary} did not start");
    }

    /// <summary>Waits until the broker serves, and lets the others know.</summary>
    /// <returns>Null, or what went wrong.</returns>
    public async Task<string?> ReadyAsync(CancellationToken cancel)
    {
        var clock = Stopwatch.StartNew();
        while (clock.Elapsed < Patience)
        {
            if (HasEnded)
            {
                return $"it ended with {_process!.ExitCode} before it served";
            }

            if (await AcceptsAsync())
            {
                lock (_gate)
                {
                    _up.TrySetResult(Life);
                }

                return null;
            }

            await Task.Delay(15, cancel);
        }

        return $"it did not serve within {Patience.TotalSeconds} s";
    }

    /// <summary>SIGKILL: nothing is drained, nothing is written any more.</summary>
    public async Task KillAsync()
    {
        GoDown();
        _process?.Signal(PosixSignal.SIGKILL);
        await _process!.WaitForExitAsync();
    }

    /// <summary>SIGSTOP: the process hangs, and its connections stay open.</summary>
    public void Pause() => _process?.Signal(SigStop);

    public void Resume() => _process?.Signal(PosixSignal.SIGCONT);

    /// <summary>SIGTERM and a clean end.</summary>
    /// <returns>Null, or what went wrong.</returns>
    public async Task<string?> StopAsync()
    {
        GoDown();
        _process?.Signal(PosixSignal.SIGTERM);
        using var patience = new CancellationTokenSource(Patience);
        try
        {
            await _process!.WaitForExitAsync(patience.Token);
            return _process.ExitCode == 0 ? null : $"it ended with {_process.ExitCode} after SIGTERM";
        }
        catch (OperationCanceledException)
        {
            await KillAsync();
            return $"it did not end within {Patience.TotalSeconds} s after SIGTERM";
        }
    }

    public string LogTail() => File.Exists(LogFile) ? string.Join('\n', File.ReadLines(LogFile).TakeLast(30)) : "";

    /// <summary>Ends the process. The folder stays: its user decides whether it is evidence.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!HasEnded)
        {
            await KillAsync();
        }

        _process?.Dispose();
    }

    private async Task<bool> AcceptsAsync()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            await socket.ConnectAsync("127.0.0.1", Port);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private void GoDown()
    {
        lock (_gate)
        {
            _up = _up.Task.IsCompleted ? NewSignal() : _up;
        }
    }

    private static string Invariant(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private static TaskCompletionSource<int> NewSignal() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
