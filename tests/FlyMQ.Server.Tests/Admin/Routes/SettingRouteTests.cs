using Confluent.Kafka.Admin;
using FlyMQ.Admin.Contracts;

namespace FlyMQ.Server.Tests.Admin.Routes;

/// <summary>The routes for a node's keys and log levels.</summary>
[Collection(nameof(SharedBroker))]
public sealed class SettingRouteTests(SharedBroker shared)
{
    private const string Key = "log.cleaner.io.max.bytes.per.second";

    private readonly Api _api = shared.Api;

    [Fact]
    public async Task A_key_is_set_for_all_nodes_and_for_one_whose_value_wins()
    {
        var builtIn = await ValueAsync();
        await _api.ChangeAsync("PATCH cluster/configs?dry_run=true", Setting("7000000"));
        Assert.Equal(builtIn, await ValueAsync());

        await _api.ChangeAsync("PATCH nodes/1/configs", Setting("8000000"));
        Assert.Equal(
            $"The cluster was given {Key}=7000000. Node 1 keeps its own {Key}=8000000.",
            await _api.ChangeAsync("PATCH cluster/configs", Setting("7000000"))
        );
        Assert.Equal("8000000", await ValueAsync());
        var ofAll = Assert.Single(await _api.ListAsync<ConfigInfo>($"cluster/configs?q={Key}"));
        Assert.Equal(("7000000", true), (ofAll.Value, ofAll.IsSet));

        await _api.ChangeAsync("PATCH nodes/1/configs", Setting(null));
        Assert.Equal("7000000", await ValueAsync());
        await _api.ChangeAsync("PATCH cluster/configs", Setting(null));
        Assert.Equal(builtIn, await ValueAsync());
        Assert.Contains("config.change admin Broker:1 admin", await _api.EventsAsync("type=config.change"));
    }

    [Fact]
    public async Task A_log_level_is_set_in_either_spelling_and_audited()
    {
        await _api.ChangeAsync("PATCH nodes/1/log-levels?dry_run=true", """{"levels": {"root": "debug"}}""");
        Assert.Equal(new LogLevelInfo("root", "none"), (await _api.ListAsync<LogLevelInfo>("nodes/1/log-levels"))[0]);

        Assert.Equal(
            "Node 1 was given warning for root, until it restarts.",
            await _api.ChangeAsync("PATCH nodes/1/log-levels", """{"levels": {"root": "WARN"}}""")
        );
        Assert.Equal(
            new LogLevelInfo("root", "warning"),
            (await _api.ListAsync<LogLevelInfo>("nodes/1/log-levels"))[0]
        );
        Assert.Contains("config.change admin BrokerLogger:1 admin", await _api.EventsAsync("type=config.change"));
    }

    [Theory]
    [InlineData("cluster/configs", """{"configs": {}}""", 400, "names no key")]
    [InlineData("cluster/configs", """{"configs": {"log.retention.sm": null}}""", 400, "has no key log.retention.sm")]
    [InlineData("cluster/configs", """{"configs": {"log.retention.ms": "soon"}}""", 400, "log.retention.ms")]
    [InlineData("nodes/1/configs", """{"configs": {"node.id": "2"}}""", 400, "node.id is not dynamic")]
    [InlineData("nodes/7/configs", """{"configs": {"log.retention.ms": "1"}}""", 404, "There is no node 7.")]
    [InlineData("nodes/1/log-levels", """{"levels": {}}""", 400, "names no logger")]
    [InlineData("nodes/1/log-levels", """{"levels": {"root": "loud"}}""", 400, "Accepted: trace, debug")]
    [InlineData("nodes/1/log-levels", """{"levels": {"root": null}}""", 400, "cannot be deleted")]
    [InlineData("nodes/1/log-levels", """{"levels": {"Fly": "info"}}""", 400, "no logger Fly. See: flymq-cli")]
    public Task A_mistake_is_named(string path, string body, int status, string advice) =>
        _api.RefusesAsync($"PATCH {path}", body, status, advice);

    private static ChangeConfigs Setting(string? value) => new(new Dictionary<string, string?> { [Key] = value });

    private async Task<string> ValueAsync() =>
        (await shared.Kafka.Admin.DescribeConfigsAsync([new() { Type = ResourceType.Broker, Name = "1" }]))[0]
            .Entries[Key]
            .Value;
}
