using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages;
using FlyMQ.Protocol.Messages.Data;

namespace FlyMQ.Load.Compare;

/// <summary>One broker: a process on free ports, over a folder of its own that goes with it. It can be ended and started again. An interruption kills it.</summary>
internal sealed class BrokerProcess : IDisposable
{
    private const int StartLimitSeconds = 300, StopLimitSeconds = 60, IdleLimitSeconds = 5;
    private const double IdleShare = 0.05;

    private readonly BrokerKind _kind;
    private readonly string _folder, _log, _cores;
    private readonly int _port = FreePorts();
    private readonly CancellationToken _interrupted;
    private Process? _process;
    private CancellationTokenRegistration _killedWhenInterrupted;

    /// <param name="cores">The processors that the broker may use, as <c>taskset</c> names them.</param>
    public BrokerProcess(BrokerKind kind, string cores, string work, CancellationToken interrupted)
    {
        (_kind, _cores, _interrupted) = (kind, cores, interrupted);
        _folder = Path.Combine(work, string.Create(CultureInfo.InvariantCulture, $"{kind.Name}-{_port}"));
        _log = _folder + ".log";
    }

    public string Bootstrap => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{_port}");

    public int Port => _port;

    public string Folder => _folder;

    public int ProcessId => Refreshed.Id;

    /// <summary>User and system time of the process so far.</summary>
    public double CpuSeconds => Refreshed.TotalProcessorTime.TotalSeconds;

    public double ResidentMiB => Refreshed.WorkingSet64 / (double)(1 << 20);

    private string LogEnd => string.Join('\n', File.ReadLines(_log).TakeLast(20));

    private Process Refreshed
    {
        get
        {
            _process!.Refresh();
            return _process.HasExited ? throw new IOException($"{_kind.Name} has ended by itself. The end of its log:\n{LogEnd}") : _process;
        }
    }

    public void Start()
    {
        // The shell is replaced by the broker; it is there for the log.
        _process = Process.Start("/bin/sh", ["-c", "log=$1; shift; exec taskset -c \"$@\" >> \"$log\" 2>&1", "sh", _log, _cores, .. _kind.Command(_folder, _port)]);
        _killedWhenInterrupted = _interrupted.Register(_process.Kill);
        _interrupted.ThrowIfCancellationRequested();
    }

    /// <summary>Starts the broker, and returns when it has acknowledged a record in every partition that <paramref name="settings"/> name.</summary>
    /// <param name="create">Whether the topic has to be created.</param>
    /// <returns>Milliseconds since the start.</returns>
    public double StartUntilReady(Settings settings, bool create)
    {
        settings = settings with { Bootstrap = Bootstrap, PartitionsPerRequest = settings.Partitions, BatchRecords = 1, Acks = -1 };
        var frame = new ProduceFrame(settings);
        var started = Stopwatch.GetTimestamp();
        Start();
        while (!TryProduce(settings, frame, create))
        {
            _interrupted.ThrowIfCancellationRequested();
            if (_process!.HasExited || Stopwatch.GetElapsedTime(started).TotalSeconds > StartLimitSeconds)
            {
                throw new IOException($"{_kind.Name} does not take records. The end of its log:\n{LogEnd}");
            }

            Thread.Sleep(1);
        }

        return Stopwatch.GetElapsedTime(started).TotalMilliseconds;
    }

    /// <summary>Waits until the broker has finished what a load has left to do. Some never rest, so it does not wait for long.</summary>
    public void AwaitIdle()
    {
        var began = Stopwatch.GetTimestamp();
        for (var (before, busy) = (CpuSeconds, true); busy && Stopwatch.GetElapsedTime(began).TotalSeconds < IdleLimitSeconds;)
        {
            const double SampleSeconds = 0.4;
            _interrupted.WaitHandle.WaitOne(TimeSpan.FromSeconds(SampleSeconds));
            _interrupted.ThrowIfCancellationRequested();
            var now = CpuSeconds;
            (before, busy) = (now, now - before > SampleSeconds * IdleShare);
        }
    }

    /// <summary>Reads one of FlyMQ's metrics that has a single series. Null for another broker.</summary>
    /// <exception cref="IOException"/>
    public double? ReadMetric(string name)
    {
        if (!_kind.IsFlyMQ)
        {
            return null;
        }

        try
        {
            using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            var page = client.GetStringAsync(new UriBuilder("http", "127.0.0.1", _port + BrokerKind.MetricsPortOffset, "metrics").Uri, _interrupted).GetAwaiter().GetResult();
            var series = Array.Find(page.Split('\n'), line => line.Split(' ', '{')[0] == name) ?? throw new IOException($"{_kind.Name} has no metric {name}.");
            return double.Parse(series.Split(' ')[^1], CultureInfo.InvariantCulture);
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException { InnerException: TimeoutException })
        {
            throw new IOException($"The metrics of {_kind.Name} cannot be read: {e.Message}", e);
        }
    }

    public void Stop()
    {
        _process!.Signal(PosixSignal.SIGTERM);
        if (!_process.WaitForExit(TimeSpan.FromSeconds(StopLimitSeconds)))
        {
            throw new IOException($"{_kind.Name} does not stop.");
        }

        End();
    }

    /// <summary>SIGKILL.</summary>
    public void Kill()
    {
        _process!.Kill();
        End();
    }

    public void Dispose()
    {
        if (_process is not null)
        {
            Kill();
        }

        if (Directory.Exists(_folder))
        {
            Directory.Delete(_folder, recursive: true);
        }
    }

    private void End()
    {
        _killedWhenInterrupted.Dispose();
        _process!.WaitForExit();
        _process.Dispose();
        _process = null;
    }

    private static bool TryProduce(Settings settings, ProduceFrame frame, bool create)
    {
        try
        {
            using var connection = new Connection(settings.Bootstrap);
            if (create)
            {
                new Topic(settings).Create();
            }

            connection.Send(frame.Bytes, 1);
            var response = Frame.ReadResponse<ProduceResponse>(new ReadOnlySequence<byte>(connection.Receive()), ProduceFrame.Version, out _);
            return response.Responses.SelectMany(t => t.PartitionResponses).All(p => p.ErrorCode == ErrorCode.None);
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return false;
        }
    }

    /// <summary>The first of some consecutive free ports, below those that the kernel gives to clients.</summary>
    private static int FreePorts()
    {
        while (true)
        {
            var first = Random.Shared.Next(20_000, 32_000);
            var listeners = new List<TcpListener>();
            try
            {
                for (var port = first; port < first + BrokerKind.Ports; port++)
                {
                    listeners.Add(new TcpListener(IPAddress.Loopback, port));
                    listeners[^1].Start();
                }

                return first;
            }
            catch (SocketException)
            {
                // Somebody has one of them.
            }
            finally
            {
                listeners.ForEach(l => l.Dispose());
            }
        }
    }
}
