using System.Net;
using FlyMQ.Hosting.Options;
using FlyMQ.Server.Commands;

namespace FlyMQ.Server.Tests.Commands;

/// <summary>A machine whose DNS begins to answer some time after the broker's start.</summary>
public sealed class NetworkWaitTests
{
    private const string Listener = "--listeners=clients=broker.test:9092 --security.allow_anonymous";

    private const string FurtherNode =
        "--node.id=4 --cluster.nodes=1=a.test:9093,2=b.test:9093,3=c.test:9093 --listeners=clients=*:9092 "
        + "--cluster.secret=0123456789abcdef0123456789abcdef --security.allow_anonymous";

    private readonly WaitedTime _time = new();
    private BrokerOptions? _started;

    [Fact]
    public async Task A_listener_binds_the_address_that_its_name_gets_within_a_minute()
    {
        var (code, error) = await RunAsync(Listener, answersAfterSeconds: 50);

        Assert.Equal((0, 50), (code, _time.Seconds));
        Assert.Equal([IPAddress.Parse("192.0.2.1")], _started!.Listeners[0].Address.Addresses);
        Assert.Matches("^flymq: Waiting up to a minute .* broker.test has no address[^\n]*\n$", error);
    }

    [Fact]
    public async Task An_observer_waits_for_the_names_of_the_voters()
    {
        Assert.Equal(0, (await RunAsync(FurtherNode, answersAfterSeconds: 5)).Code);
        Assert.Equal("192.0.2.4", _started!.Cluster.Self!.Host);
    }

    [Theory]
    [InlineData(Listener, CommandLine.Failed, 60)]
    [InlineData(FurtherNode, CommandLine.Failed, 60)]
    [InlineData($"config check {Listener}", CommandLine.BadConfiguration, 0)]
    [InlineData("--storage.sync=sometimes", CommandLine.BadConfiguration, 0)]
    public async Task Only_a_start_that_lacks_a_name_waits_and_then_asks_for_a_restart(
        string line,
        int code,
        int seconds
    )
    {
        var run = await RunAsync(line, answersAfterSeconds: int.MaxValue);

        Assert.Equal((code, seconds, null), (run.Code, _time.Seconds, _started));
        Assert.Contains("in the configuration:", run.Error, StringComparison.Ordinal);
    }

    private async Task<(int Code, string Error)> RunAsync(string line, int answersAfterSeconds)
    {
        using var error = new StringWriter { NewLine = "\n" };
        var machine = new Surroundings(
            _ => false,
            _ => _time.Seconds < answersAfterSeconds ? [] : [IPAddress.Parse("192.0.2.1")]
        )
        {
            SourceTowards = _ => IPAddress.Parse("192.0.2.4"),
        };
        var output = new CommandOutput(TextWriter.Null, error, new Dictionary<string, string>())
        {
            Surroundings = machine,
            Time = _time,
        };
        var code = await CommandLine.RunAsync(line.Split(' '), output, (options, _) =>
        {
            _started = options;
            return Task.FromResult(CommandLine.Ok);
        });
        return (code, error.ToString());
    }

    /// <summary>Passes only when somebody waits for it, and then at once.</summary>
    private sealed class WaitedTime : TimeProvider
    {
        public int Seconds { get; private set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Seconds += (int)dueTime.TotalSeconds;
            return System.CreateTimer(callback, state, TimeSpan.Zero, period);
        }
    }
}
