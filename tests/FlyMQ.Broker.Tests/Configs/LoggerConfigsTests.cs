using FlyMQ.Broker.Logging;
using FlyMQ.Broker.Tests.Running;
using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Configs;
using FlyMQ.TestKit.Wire;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Tests.Configs;

/// <summary>Log levels as configurations of the resource BROKER_LOGGER (KIP-412).</summary>
public sealed class LoggerConfigsTests(TestBroker broker) : IClassFixture<TestBroker>
{
    private const sbyte Loggers = 8, Set = 0, Delete = 1, Append = 2;

    [Fact]
    public async Task A_level_that_a_client_sets_holds_for_the_next_line_until_it_is_deleted()
    {
        await using var client = await broker.ConnectAsync();
        var category = broker.LogLevels.Of("FlyMQ.Changing");
        Assert.Equal(("INFO", false), (await LevelAsync(client, "FlyMQ.Changing"), category.IsEnabled(LogLevel.Debug)));
        Assert.Equal(ErrorCode.None, await AlterAsync(client, ("FlyMQ.Changing", Set, "DEBUG")));
        Assert.Equal(("DEBUG", true), (await LevelAsync(client, "FlyMQ.Changing"), category.IsEnabled(LogLevel.Debug)));
        Assert.Equal(ErrorCode.None, await AlterAsync(client, ("FlyMQ.Changing", Delete, null)));
        Assert.Equal(("INFO", false), (await LevelAsync(client, "FlyMQ.Changing"), category.IsEnabled(LogLevel.Debug)));
    }

    [Theory]
    [InlineData("root", Delete, null, ErrorCode.InvalidRequest)]
    [InlineData("root", Set, null, ErrorCode.InvalidRequest)]
    [InlineData("root", Append, "DEBUG", ErrorCode.InvalidRequest)]
    [InlineData("root", Set, "LOUD", ErrorCode.InvalidConfig)]
    [InlineData("no.such.logger", Set, "DEBUG", ErrorCode.InvalidConfig)]
    [InlineData("no.such.logger", Delete, null, ErrorCode.InvalidConfig)]
    public async Task A_change_that_cannot_be_made_is_refused_and_no_other_of_its_request_is_made(string logger, sbyte operation, string? value, ErrorCode expected)
    {
        await using var client = await broker.ConnectAsync();
        broker.LogLevels.Of("FlyMQ.Beside");
        Assert.Equal(expected, await AlterAsync(client, ("FlyMQ.Beside", Set, "ERROR"), (logger, operation, value)));
        Assert.Equal("INFO", await LevelAsync(client, "FlyMQ.Beside"));
    }

    [Fact]
    public void The_roots_level_holds_for_categories_without_one_and_libraries_begin_at_warnings()
    {
        var levels = new LogLevels(LogLevel.Information);
        var (own, other, library) = (levels.Of("FlyMQ.Own"), levels.Of("FlyMQ.Other"), levels.Of("Library"));
        own.Set(LogLevel.Error);
        levels.Root = LogLevel.Trace;
        Assert.Equal((LogLevel.Error, LogLevel.Trace, LogLevel.Warning), (own.Value, other.Value, library.Value));
        levels.Root = LogLevel.Critical;
        library.Set(LogLevel.Debug);
        Assert.Equal((LogLevel.Error, LogLevel.Critical, LogLevel.Debug), (own.Value, other.Value, library.Value));
        levels.Root = LogLevel.None;
        Assert.False(other.IsEnabled(LogLevel.Critical) || other.IsEnabled(LogLevel.None));
    }

    private static async Task<string?> LevelAsync(Client client, string logger)
    {
        var response = await client.AskAsync(new DescribeConfigsRequest { Resources = [new() { ResourceType = Loggers, ResourceName = "7", ConfigurationKeys = [logger] }] });
        return Assert.Single(Assert.Single(response.Results).Configs).Value;
    }

    private static async Task<ErrorCode> AlterAsync(Client client, params (string Logger, sbyte Operation, string? Value)[] changes) =>
        Assert.Single((await client.AskAsync(new IncrementalAlterConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = Loggers,
                    ResourceName = "7",
                    Configs = [.. changes.Select(c => new IncrementalAlterConfigsRequest.AlterableConfig { Name = c.Logger, ConfigOperation = c.Operation, Value = c.Value })],
                },
            ],
        })).Responses).ErrorCode;
}
