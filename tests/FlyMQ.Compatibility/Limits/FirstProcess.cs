using FlyMQ.Compatibility.Brokers;
using FlyMQ.Compatibility.Scenarios;
using FlyMQ.TestKit.Processes;

namespace FlyMQ.Compatibility.Limits;

/// <summary>In a container the broker is process 1, and the system drops the signals for which it has no handler.</summary>
[Trait("long", "limits")]
public sealed class FirstProcess
{
    [Fact]
    public async Task The_alarm_after_a_crash_ends_the_first_process_of_a_container()
    {
        SuiteEnvironment.OnlyFlyMQ();
        await using var broker = await BrokerProcess.StartAsync(new BrokerSettings { Wrapper = [Programs.Require("unshare"), "--map-root-user", "--pid", "--fork", "--mount-proc"] });
        await broker.UntilLoggedAsync("process 1,");

        Assert.Equal(14, await broker.AlarmAsync());
    }
}
