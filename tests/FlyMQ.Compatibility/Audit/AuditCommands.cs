using System.Text.Json;
using FlyMQ.Compatibility.Brokers;

namespace FlyMQ.Compatibility.Audit;

/// <summary>The commands of <c>flymq-cli audit</c>, against the real process.</summary>
public sealed class AuditCommands : IAsyncLifetime
{
    private BrokerProcess _broker = null!;

    public async ValueTask InitializeAsync()
    {
        SuiteEnvironment.OnlyFlyMQ();
        _broker = await BrokerPool.GetAsync("audit");
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    public async Task Recent_events_are_listed()
    {
        var run = (await FlyMQCli.ShellAsync(_broker, "flymq-cli audit list")).Succeeded();
        Assert.Equal("success", run.Lines.Single(l => l.Contains("cluster.join", StringComparison.Ordinal)).Split(' ')[^1]);
    }

    [Fact]
    public async Task Events_are_found_by_user_type_and_time()
    {
        await using var broker = await BrokerProcess.StartAsync();
        var trail = Path.Combine(broker.DataFolder, "audit", "audit.log");
        // No event of this type exists without authentication, so one is added by hand.
        var line = (await File.ReadAllLinesAsync(trail)).First(l => l.Contains("cluster.join", StringComparison.Ordinal));
        await File.AppendAllTextAsync(trail, line.Replace("cluster.join", "auth.failure", StringComparison.Ordinal).Replace("\"user\":null", "\"user\":\"admin\"", StringComparison.Ordinal) + "\n");
        var run = (await FlyMQCli.ShellAsync(broker, "flymq-cli audit query --user admin --type auth.failure --start 2026-01-01T00:00:00Z")).Succeeded();
        Assert.Contains("auth.failure  admin", Assert.Single(run.Lines.Skip(1)), StringComparison.Ordinal);
        Assert.Empty((await FlyMQCli.RunAsync(broker, "audit query --user bob --type auth.failure")).Lines.Skip(1));
        var verified = await FlyMQCli.ShellAsync(broker, "flymq-cli audit verify");
        Assert.Equal(1, verified.ExitCode);
        Assert.StartsWith($"CHANGED: {trail}, line ", verified.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("query --type auth.failed", "Accepted: auth.success, auth.failure")]
    [InlineData("query --start yesterday-ish", "2026-01-01T00:00:00Z")]
    [InlineData("list --limit 5000", "flymq-cli audit export")]
    [InlineData("list --data-dir /no/such/folder", "/no/such/folder")]
    public async Task A_mistake_is_answered_with_what_is_accepted(string arguments, string told)
    {
        var run = await FlyMQCli.ShellAsync(_broker, $"flymq-cli audit {arguments}");
        Assert.Equal(2, run.ExitCode);
        Assert.Contains(told, run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Events_are_exported_to_a_file()
    {
        var run = (await FlyMQCli.ShellAsync(_broker, "flymq-cli audit export --format json --output /var/log/flymq-audit.json\ncat /var/log/flymq-audit.json")).Succeeded();
        using var json = JsonDocument.Parse(run.Output);
        Assert.Contains(json.RootElement.EnumerateArray(), e => e.GetProperty("type").GetString() == "cluster.join");
    }
}
