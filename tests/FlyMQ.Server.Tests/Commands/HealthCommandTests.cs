using FlyMQ.Base.Files;
using FlyMQ.Broker.Network;
using FlyMQ.Observability.Health;
using FlyMQ.Server.Commands;
using FlyMQ.Server.Tests.Health;
using FlyMQ.TestKit.Processes;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging.Abstractions;

namespace FlyMQ.Server.Tests.Commands;

public sealed class HealthCommandTests
{
    [Fact]
    public async Task Health_ends_with_0_only_while_this_node_is_ready()
    {
        using var folder = new TempFolder();
        var (port, watch) = (FreePorts.Take(1), new BrokerWatch(TimeProvider.System));
        Assert.Matches($@"^1 No broker answers at \*:{port} \(health.listen\)", await RunAsync(port));

        var options = new HealthOptions { Listen = new ListenAddress("127.0.0.1", port) };
        using var endpoint = HealthEndpoint.Start(
            options,
            folder.Path,
            watch,
            OsFiles.Instance,
            NullLoggerFactory.Instance,
            TimeProvider.System
        );
        // The command waits only four seconds for an answer.
        await Until.TrueAsync(async () => await RunAsync(port) == "1 starting: The broker starts.", "starting");
        await Until.TrueAsync(async () => await RunAsync(port, "--live") == "0 OK", "live");

        watch.Serving(() => Facts.Serving);
        await Until.TrueAsync(async () => await RunAsync(port) == "0 OK", "ready");
        Assert.Contains(
            "health.enabled is off",
            await RunAsync(port, "--health.enabled=false"),
            StringComparison.Ordinal
        );
        Assert.StartsWith("1 health.listen = ", await RunAsync(port, "--health.listen=9095"), StringComparison.Ordinal);
    }

    // The broker has the rest of its configuration from flags, so this one is not whole.
    private static async Task<string> RunAsync(int port, params string[] flags)
    {
        using var output = new StringWriter();
        Dictionary<string, string> variables = new()
        {
            ["FLYMQ_HEALTH_LISTEN"] = $"*:{port}",
            ["FLYMQ_LISTENERS"] = "clients=*:9092",
        };
        var code = await CommandLine.RunAsync(
            ["health", .. flags],
            new CommandOutput(output, output, variables),
            (_, _) => throw new InvalidOperationException("the broker must not run")
        );
        return $"{code} {output}".TrimEnd();
    }
}
