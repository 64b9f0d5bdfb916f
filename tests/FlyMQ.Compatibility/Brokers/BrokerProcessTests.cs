namespace FlyMQ.Compatibility.Brokers;

/// <summary>Tests read the reason of a failed start from the exception, so the exception must hold the whole output.</summary>
public sealed class BrokerProcessTests
{
    [Fact]
    public async Task A_failed_start_reports_the_output_that_is_read_after_the_process_has_ended()
    {
        SuiteEnvironment.OnlyFlyMQ();
        // The child keeps the pipe open. Its line arrives as late as a line that a busy thread pool reads late.
        var settings = new BrokerSettings { Wrapper = ["/bin/sh", "-c", "(sleep 1; echo the reason >&2) & exit 1"] };

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => BrokerProcess.StartAsync(settings));

        Assert.Contains("the reason", error.Message, StringComparison.Ordinal);
    }
}
