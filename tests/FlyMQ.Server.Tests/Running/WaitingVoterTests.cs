using System.Diagnostics;
using System.Net.Sockets;
using System.Text;
using FlyMQ.Hosting.Running;
using FlyMQ.Quorum.Nodes;
using FlyMQ.Server.Running;
using FlyMQ.TestKit.Processes;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Running;

/// <summary>What systemd hears of a node that waits for the others.</summary>
public sealed class WaitingVoterTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Socket _manager = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
    private readonly CancellationTokenSource _patience = new(TimeSpan.FromMinutes(1));

    public WaitingVoterTests() => _manager.Bind(new UnixDomainSocketEndPoint(Address));

    private string Address => Path.Combine(_folder.Path, "notify");

    public void Dispose()
    {
        _patience.Dispose();
        _manager.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_node_is_started_once_it_waits_for_others_and_not_while_it_recovers()
    {
        var notifier = new ServiceNotifier(Address, new ServerEvents(NullLogger.Instance));
        var (ended, waits) = (
            new TaskCompletionSource(),
            new Queue<string?>([null, "Waits for node 2", "Waits for node 2", null])
        );

        await notifier.TellWaitsAsync(
            ended.Task,
            () =>
            {
                if (waits.Count == 1)
                {
                    ended.SetResult();
                }

                return waits.Dequeue();
            },
            new HastyTime()
        );
        notifier.Ready();

        Assert.Equal("READY=1\nSTATUS=Waits for node 2", await HearAsync());
        Assert.Equal("READY=1\nSTATUS=Starts", await HearAsync());
        Assert.Equal("READY=1\nSTATUS=Serves clients", await HearAsync());
    }

    [Fact]
    [Trait("long", "cluster")]
    public async Task The_first_voter_says_that_it_has_started_and_logs_to_the_stream_that_is_asked_for()
    {
        var port = FreePorts.Take(3);
        var start = new ProcessStartInfo(
            Path.Combine(AppContext.BaseDirectory, "flymq"),
            [
                $"--data_dir={_folder.Path}/data",
                $"--cluster.nodes=1=127.0.0.1:{port},2=127.0.0.1:{port + 1},3=127.0.0.1:{port + 2}",
                $"--cluster.secret={ClusterSecret.New()}",
                .. "--listeners=clients=127.0.0.1:0 --health.enabled=false --admin.enabled=false".Split(' '),
                .. "--observability.metrics.enabled=false --schemas.enabled=false --logging.stdout".Split(' '),
            ]
        )
        {
            Environment = { [ServiceNotifier.Variable] = Address },
            RedirectStandardOutput = true,
        };
        using var process = Process.Start(start)!;
        try
        {
            Assert.StartsWith("READY=1\nSTATUS=Node 1 waits for", await HearAsync(), StringComparison.Ordinal);
            Assert.Matches(
                "info +Server: FlyMQ .* starts",
                await process.StandardOutput.ReadLineAsync(_patience.Token)
            );
        }
        finally
        {
            process.Kill();
            await process.WaitForExitAsync();
        }
    }

    private async Task<string> HearAsync()
    {
        var buffer = new byte[1024];
        return Encoding.UTF8.GetString(buffer, 0, await _manager.ReceiveAsync(buffer, _patience.Token));
    }

    private sealed class HastyTime : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            System.CreateTimer(callback, state, TimeSpan.Zero, period);
    }
}
