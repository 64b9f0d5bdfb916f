using System.Net;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Broker.Network;
using FlyMQ.Hosting.Options;
using FlyMQ.Hosting.Running;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Logging;
using FlyMQ.Server.Running;
using FlyMQ.Server.Tests.Health;

namespace FlyMQ.Server.Tests.Running;

public sealed class BrokerProcessTests : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly TempFolder _folder = new();
    private readonly Terminal _output = new() { NewLine = "\n" };
    private readonly WatchedLog _log = new();
    private readonly TaskCompletionSource<string> _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private BrokerOptions Options => new()
    {
        DataDir = Path.Combine(_folder.Path, "data"),
        Logging = new LoggingOptions(),
        Health = new HealthOptions { Listen = new ListenAddress("localhost", 0) },
    };

    public void Dispose()
    {
        _folder.Dispose();
        _output.Dispose();
        _log.Dispose();
    }

    [Fact]
    public async Task A_signal_drains_the_broker_and_ends_with_0()
    {
        var broker = new FakeBroker();
        var (code, log) = await Run(Options, (_, _, _, _, _) =>
        {
            _asked.SetResult("SIGTERM");
            return Task.FromResult<IRunningBroker>(broker);
        });
        Assert.Equal(0, code);
        Assert.Equal(1, broker.Stops);
        Assert.True(broker.Disposed);
        Assert.Contains("SIGTERM: answering the requests in flight", log, StringComparison.Ordinal);
        Assert.Contains("Stopped after", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_drain_that_takes_too_long_is_abandoned_with_1()
    {
        var broker = new FakeBroker { OnStop = _ => new TaskCompletionSource().Task };
        _asked.SetResult("SIGINT");
        var (code, log) = await Run(Options with { Shutdown = new ShutdownOptions { TimeoutMs = 20 } }, (_, _, _, _, _) => Task.FromResult<IRunningBroker>(broker));
        Assert.Equal(1, code);
        Assert.Contains("Not closed within 20 ms", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_broker_that_cannot_go_on_ends_the_process_with_its_reason_and_1()
    {
        var broker = new FakeBroker();
        Action<string> fail = _ => { };
        // It serves by then.
        _log.OnLine("Ready after", () => fail("the disk is gone"));
        var (code, log) = await Run(Options, (_, _, _, failed, _) =>
        {
            fail = failed;
            return Task.FromResult<IRunningBroker>(broker);
        });
        Assert.Equal(1, code);
        Assert.Equal(0, broker.Stops);
        Assert.True(broker.Disposed);
        Assert.Contains("crit  Server: The broker cannot go on and ends: the disk is gone", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_failure_during_the_start_ends_the_process_with_its_reason_and_1()
    {
        var (code, log) = await Run(Options, async (_, _, _, failed, cancellation) =>
        {
            failed("the metadata log failed");
            // What waits for the part that has failed would wait for ever.
            await Task.Delay(Timeout.Infinite, cancellation);
            return new FakeBroker();
        });
        Assert.Equal(1, code);
        Assert.Contains("crit  Server: The broker cannot go on and ends: the metadata log failed", log, StringComparison.Ordinal);
        Assert.DoesNotContain("Ready after", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_signal_during_the_start_abandons_it()
    {
        var (code, _) = await Run(Options, async (_, _, _, _, cancellation) =>
        {
            _asked.SetResult("SIGTERM");
            await Task.Delay(Timeout.Infinite, cancellation);
            return new FakeBroker();
        });
        Assert.Equal(0, code);
    }

    [Fact]
    public async Task The_banner_says_where_it_is_and_what_to_type_and_json_logs_have_none()
    {
        _asked.SetResult("SIGTERM");
        await Run(Options, (_, _, _, _, _) => Task.FromResult<IRunningBroker>(new FakeBroker()));
        await _output.Shown.WaitAsync(Patience);
        var banner = _output.ToString();
        Assert.Contains("clients    localhost:19092  (on 127.0.0.1:19092, [::1]:19092)", banner, StringComparison.Ordinal);
        Assert.Contains("console    http://localhost:8080/  (log in as admin)", banner, StringComparison.Ordinal);
        Assert.Contains("metrics    http://localhost:9094/metrics", banner, StringComparison.Ordinal);
        Assert.Contains("admin API  http://localhost:8080/api/v1/audit/events  (user admin)", banner, StringComparison.Ordinal);
        Assert.Contains("schemas    http://localhost:8081", banner, StringComparison.Ordinal);
        Assert.DoesNotContain("http://localhost:0", banner, StringComparison.Ordinal);
        Assert.Contains($"data       {Options.DataDir}  (sync commit)", banner, StringComparison.Ordinal);
        Assert.Contains("kcat -P -b localhost:19092", banner, StringComparison.Ordinal);

        _output.GetStringBuilder().Clear();
        await Run(Options with { Logging = new LoggingOptions { Format = LogFormat.Json } }, (_, _, _, _, _) => Task.FromResult<IRunningBroker>(new FakeBroker()));
        Assert.Equal("", _output.ToString());
    }

    [Fact]
    public async Task A_broker_whose_banner_cannot_be_written_serves_and_says_so()
    {
        _output.OnWrite = () => throw new IOException("No space left on device");
        _log.OnLine("warn  Server: The banner could not be written to standard output: No space left on device", () => _asked.SetResult("SIGTERM"));
        var broker = new FakeBroker();
        var (code, _) = await Run(Options, (_, _, _, _, _) => Task.FromResult<IRunningBroker>(broker));
        Assert.Equal(0, code);
        Assert.Equal(1, broker.Stops);
    }

    [Fact]
    public async Task A_signal_ends_a_broker_whose_banner_nobody_reads()
    {
        using var read = new ManualResetEventSlim();
        _output.OnWrite = () =>
        {
            _asked.TrySetResult("SIGTERM");
            Assert.True(read.Wait(Patience), "The broker waits for its banner.");
        };
        try
        {
            var (code, log) = await Run(Options, (_, _, _, _, _) => Task.FromResult<IRunningBroker>(new FakeBroker()));
            Assert.Equal(0, code);
            Assert.Contains("Stopped after", log, StringComparison.Ordinal);
        }
        finally
        {
            read.Set();
            await _output.Shown.WaitAsync(Patience);
        }
    }

    [Fact]
    public async Task A_data_folder_that_another_broker_holds_is_refused()
    {
        using var other = DataFolder.Open(Options.DataDir);
        var (code, log) = await Run(Options, (_, _, _, _, _) => throw new InvalidOperationException("must not start"));
        Assert.Equal(1, code);
        Assert.Contains($"crit  Server: The broker cannot start: The data folder {Options.DataDir} belongs to another broker that runs", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_data_folder_is_free_again_afterwards()
    {
        _asked.SetResult("SIGTERM");
        await Run(Options, (_, _, _, _, _) => Task.FromResult<IRunningBroker>(new FakeBroker()));
        DataFolder.Open(Options.DataDir).Dispose();
    }

    [Fact]
    public async Task A_data_folder_that_cannot_be_made_is_named()
    {
        var file = Path.Combine(_folder.Path, "file");
        await File.WriteAllTextAsync(file, "");
        var (code, log) = await Run(Options with { DataDir = Path.Combine(file, "data") }, (_, _, _, _, _) => throw new InvalidOperationException("must not start"));
        Assert.Equal(1, code);
        Assert.Contains($"The data folder {file}/data cannot be created", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_port_in_use_is_named_with_its_listener()
    {
        using var taken = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        taken.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        taken.Listen();
        var port = ((IPEndPoint)taken.LocalEndPoint!).Port;
        var address = new ListenAddress("localhost", port);
        var options = Options with { Listeners = [new ListenerOptions("clients", address, new AdvertisedAddress("localhost", null))] };

        var (code, log) = await Run(options, (_, _, _, _, _) => throw new IOException("Failed to bind", new SocketException((int)SocketError.AddressAlreadyInUse)));
        Assert.Equal(1, code);
        Assert.Contains($"Port {port} (the listener clients, localhost:{port}) is in use by another process", log, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_address_that_this_machine_lacks_is_named_with_its_listener()
    {
        // TEST-NET-1: no machine has it.
        var options = Options with { Listeners = [new ListenerOptions("clients", new ListenAddress("192.0.2.1", 9092), new AdvertisedAddress("localhost", null))] };
        var (code, log) = await Run(options, (_, _, _, _, _) => throw new SocketException((int)SocketError.AddressNotAvailable));
        Assert.Equal(1, code);
        Assert.Contains("This machine has no address 192.0.2.1 (the listener clients, 192.0.2.1:9092): choose one that it has with --listeners", log, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_banner_shows_metrics_and_the_admin_API_only_where_they_are_served()
    {
        _asked.SetResult("SIGTERM");
        await Run(Options, (_, _, _, _, _) => Task.FromResult<IRunningBroker>(new FakeBroker { MetricsPort = Task.FromResult<int?>(null), AdminPort = null }));
        await _output.Shown.WaitAsync(Patience);
        Assert.DoesNotContain("/metrics", _output.ToString(), StringComparison.Ordinal);
        Assert.Contains("metrics    not served: localhost:9094 could not be bound (see the log)", _output.ToString(), StringComparison.Ordinal);
        Assert.Contains("admin API  not served: localhost:8080 could not be bound (see the log)", _output.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_start_that_fails_for_its_own_fault_shows_the_stack()
    {
        var (code, log) = await Run(Options, (_, _, _, _, _) => throw new InvalidOperationException("a defect"));
        Assert.Equal(1, code);
        Assert.Contains("System.InvalidOperationException: a defect", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stop_that_fails_is_not_called_a_start()
    {
        _asked.SetResult("SIGTERM");
        var broker = new FakeBroker { OnStop = _ => throw new IOException("the disk is gone") };

        var (code, log) = await Run(Options, (_, _, _, _, _) => Task.FromResult<IRunningBroker>(broker));

        Assert.Equal(1, code);
        Assert.Contains("The broker could not stop cleanly, and the next start recovers: the disk is gone", log, StringComparison.Ordinal);
        Assert.DoesNotContain("cannot start", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_service_manager_is_told_ready_and_stopping()
    {
        var path = Path.Combine(_folder.Path, "notify");
        using var manager = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        manager.Bind(new UnixDomainSocketEndPoint(path));
        _asked.SetResult("SIGTERM");
        await Run(Options, (_, _, _, _, _) => Task.FromResult<IRunningBroker>(new FakeBroker()), path);

        var buffer = new byte[256];
        Assert.Equal("READY=1", Encoding.UTF8.GetString(buffer, 0, manager.Receive(buffer)));
        Assert.Equal("STOPPING=1", Encoding.UTF8.GetString(buffer, 0, manager.Receive(buffer)));
    }

    [Fact]
    public async Task A_service_manager_that_does_not_listen_is_only_a_warning()
    {
        _asked.SetResult("SIGTERM");
        var (code, log) = await Run(Options, (_, _, _, _, _) => Task.FromResult<IRunningBroker>(new FakeBroker()), "@flymq-nobody-listens-here");
        Assert.Equal(0, code);
        Assert.Contains("warn  Server: The service manager was not told READY=1", log, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_health_endpoint_answers_from_before_the_start_to_after_the_drain()
    {
        var address = new IPEndPoint(IPAddress.Loopback, FreePort());
        var seen = new List<string>();
        void Look() => seen.Add(Ask.Get(address, "/ready").Body.Split(':')[0]);

        var broker = new FakeBroker
        {
            OnStop = _ =>
            {
                Look();
                return Task.CompletedTask;
            },
            OnDispose = Look,
        };
        var (code, _) = await Run(Options with { Health = new HealthOptions { Listen = new ListenAddress("127.0.0.1", address.Port) } }, (_, _, watch, _, _) =>
        {
            Look();
            watch.Recovery.Begin();
            _asked.SetResult("SIGTERM");
            return Task.FromResult<IRunningBroker>(broker);
        });
        Assert.Equal(0, code);
        Assert.Equal(["starting", "draining", "draining"], seen);
        Assert.Throws<SocketException>(() => Ask.Get(address, "/live"));
    }

    [Fact]
    public async Task A_health_port_in_use_is_named()
    {
        using var taken = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        taken.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        taken.Listen();
        var port = ((IPEndPoint)taken.LocalEndPoint!).Port;
        var (code, log) = await Run(
            Options with { Health = new HealthOptions { Listen = new ListenAddress("127.0.0.1", port) } }, (_, _, _, _, _) => throw new InvalidOperationException("must not start"));
        Assert.Equal(1, code);
        Assert.Contains($"Port {port} (health.listen) is in use by another process", log, StringComparison.Ordinal);
    }

    private static int FreePort() => FlyMQ.TestKit.Processes.FreePorts.Take(1);

    private async Task<(int Code, string Log)> Run(BrokerOptions options, StartBroker start, string? notifySocket = null)
    {
        int code;
        using (var logs = new BrokerLogs(_log, options.Logging, terminal: false, TimeProvider.System) { LastWords = Patience })
        {
            code = await new BrokerProcess(options, [], logs, _output, notifySocket, TimeProvider.System).RunAsync(start, _asked.Task).WaitAsync(Patience);
        }

        return (code, Encoding.UTF8.GetString(_log.ToArray()));
    }
    /// <summary>Takes the banner, from a thread that the process does not wait for.</summary>
    private sealed class Terminal : StringWriter
    {
        private readonly TaskCompletionSource _shown = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Action OnWrite { get; set; } = () => { };

        /// <summary>Completes when the whole banner is written.</summary>
        public Task Shown => _shown.Task;

        public override void WriteLine(string? value)
        {
            OnWrite();
            base.WriteLine(value);
        }

        public override void Flush() => _shown.TrySetResult();
    }

    private sealed class WatchedLog : MemoryStream
    {
        private string? _line;
        private Action _then = () => { };

        public void OnLine(string line, Action then) => (_line, _then) = (line, then);

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            base.Write(buffer);
            if (_line is not null && Encoding.UTF8.GetString(buffer).Contains(_line, StringComparison.Ordinal))
            {
                _then();
            }
        }
    }
}
