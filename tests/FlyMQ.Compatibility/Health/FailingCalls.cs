using System.Diagnostics;
using System.Runtime.InteropServices;
using FlyMQ.Compatibility.Brokers;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Health;

/// <summary>A disk that fails under a running broker: strace is attached to it and answers the writes and flushes of one file with an error, until it is disposed.</summary>
internal sealed class FailingCalls : IAsyncDisposable
{
    private const string Calls = "pwrite64,pwritev,pwritev2,fsync,fdatasync";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private readonly Process _strace;

    private FailingCalls(Process strace) => _strace = strace;

    /// <param name="file">As the broker opened it.</param>
    /// <param name="error">Its name: <c>EIO</c>.</param>
    /// <param name="calls">Which of them fail.</param>
    public static Task<FailingCalls> OfAsync(BrokerProcess broker, string file, string error, string calls = Calls) => InjectAsync(broker, [file], $"error={error}", calls);

    /// <summary>The writes and flushes of the file do not come back.</summary>
    public static Task<FailingCalls> HangingAsync(BrokerProcess broker, string file) => InjectAsync(broker, [file], "delay_enter=600s");

    /// <param name="fault">In strace's words: <c>error=EIO</c>, <c>delay_enter=10s</c>.</param>
    public static async Task<FailingCalls> InjectAsync(BrokerProcess broker, string[] files, string fault, string calls = Calls)
    {
        string[] arguments = ["-f", "-qq", "-p", $"{broker.Pid}", .. files.SelectMany(file => new[] { "-P", file }), "-e", $"trace={calls}", "-e", $"inject={calls}:{fault}", "-o", "/dev/null"];
        var start = new ProcessStartInfo(Programs.Require("strace"), arguments) { RedirectStandardError = true };
        var failing = new FailingCalls(Process.Start(start) ?? throw new InvalidOperationException("strace did not start"));
        var said = failing._strace.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        for (var end = DateTime.UtcNow + Patience; DateTime.UtcNow < end; await Task.Delay(10, TestContext.Current.CancellationToken))
        {
            if (failing._strace.HasExited)
            {
                Assert.SkipWhen((await said).Contains("Operation not permitted", StringComparison.Ordinal), "This machine does not let strace attach to a process (kernel.yama.ptrace_scope).");
                throw new InvalidOperationException($"strace ended: {await said}");
            }

            if (ProcessFacts.Tracers(broker.Pid).All(tracer => tracer == failing._strace.Id))
            {
                return failing;
            }
        }

        await failing.DisposeAsync();
        throw new TimeoutException($"strace did not attach to all threads of {broker.Pid}");
    }

    /// <summary>Lets the calls succeed again.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!_strace.HasExited)
        {
            // SIGTERM lets strace finish the calls that it has changed.
            _strace.Signal(PosixSignal.SIGTERM);
            // strace 6.1 deadlocks if the broker ends at the same moment. Only a kill ends it then.
            using var patience = new CancellationTokenSource(Patience);
            await using var kill = patience.Token.Register(_strace.Kill);
            await _strace.WaitForExitAsync(CancellationToken.None);
        }

        _strace.Dispose();
    }
}
