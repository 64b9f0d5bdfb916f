using System.Collections.Immutable;
using FlyMQ.Broker.Logging;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Configs;
using FlyMQ.Protocol;
using FlyMQ.Security.Audit;
using Microsoft.Extensions.Logging;

namespace FlyMQ.Broker.Apis.Configs;

/// <summary>
/// The log levels of this broker as configurations of the resource BROKER_LOGGER (KIP-412): one key per category, and <c>root</c> for all that have
/// no level of their own. They are this process's alone: not in the metadata, and gone with it.
/// </summary>
internal sealed class LoggerConfigs(LogLevels levels)
{
    private const string Root = "root";

    // Kafka's names. OFF can be configured at start, and is only ever shown.
    private static readonly ImmutableArray<(LogLevel Level, string Name)> Names =
    [
        (LogLevel.Trace, "TRACE"), (LogLevel.Debug, "DEBUG"), (LogLevel.Information, "INFO"), (LogLevel.Warning, "WARN"), (LogLevel.Error, "ERROR"), (LogLevel.Critical, "FATAL"),
    ];

    /// <summary>A category's synonym names the logger that has set its level: itself, or the root.</summary>
    public IEnumerable<ConfigEntry> Describe() => levels.Categories
        .Select(c => Entry(c.Name, c.Value) with { Synonyms = [new(c.IsSet ? c.Name : Root, NameOf(c.Value), ConfigSource.DynamicBrokerLogger)] })
        .Prepend(Entry(Root, levels.Root));

    /// <summary>The error for the first level that cannot be changed as asked. None may be changed then.</summary>
    public (ErrorCode Error, string? Message) Judge(ConfigChange change)
    {
        if (change.ReplaceAll)
        {
            return (ErrorCode.InvalidRequest, "Log levels are changed one by one: use IncrementalAlterConfigs.");
        }

        foreach (var entry in change.Entries)
        {
            var verdict = Judge(entry);
            if (verdict.Error != ErrorCode.None)
            {
                return verdict;
            }
        }

        return (ErrorCode.None, null);
    }

    /// <summary>The levels that are set now, and those that a judged change asks for. A level is null where the logger follows the root.</summary>
    public IReadOnlyList<AuditChange> Differences(ConfigChange change) =>
        [.. change.Entries.Select(e => new AuditChange(e.Key, OwnLevelOf(e.Key), e.Operation == ConfigOperation.Set ? e.Value : null))];

    /// <summary>Makes a change that <see cref="Judge(ConfigChange)"/> has accepted.</summary>
    public void Apply(ConfigChange change)
    {
        foreach (var entry in change.Entries)
        {
            Apply(entry);
        }
    }

    private string? OwnLevelOf(string logger) =>
        logger == Root ? NameOf(levels.Root) : levels.Find(logger) is { IsSet: true } category ? NameOf(category.Value) : null;

    private (ErrorCode Error, string? Message) Judge(ConfigEntryChange entry) => entry.Operation switch
    {
        not (ConfigOperation.Set or ConfigOperation.Delete) => (ErrorCode.InvalidRequest, $"A log level can be set or deleted, not {entry.Operation}: {entry.Key}"),
        ConfigOperation.Delete when entry.Key == Root => (ErrorCode.InvalidRequest, "The root's log level cannot be deleted, only set."),
        _ when entry.Key != Root && levels.Find(entry.Key) is null => (ErrorCode.InvalidConfig, $"There is no logger {entry.Key}. DescribeConfigs of this resource lists all loggers."),
        ConfigOperation.Set when entry.Value is null => (ErrorCode.InvalidRequest, $"Null value not supported for : {entry.Key}"),
        ConfigOperation.Set when LevelOf(entry.Value) is null =>
            (ErrorCode.InvalidConfig, $"Invalid log level {entry.Value} for {entry.Key}: one of {string.Join(", ", Names.Select(n => n.Name))}"),
        _ => (ErrorCode.None, null),
    };

    private void Apply(ConfigEntryChange entry)
    {
        if (entry.Operation == ConfigOperation.Delete)
        {
            levels.Find(entry.Key)!.Unset();
        }
        else if (entry.Key == Root)
        {
            levels.Root = LevelOf(entry.Value!)!.Value;
        }
        else
        {
            levels.Find(entry.Key)!.Set(LevelOf(entry.Value!)!.Value);
        }
    }

    private static ConfigEntry Entry(string logger, LogLevel level) => new(
        new ConfigKey(logger, ConfigType.Unknown, null, ConfigRule.Any, "The least serious lines that this logger writes."),
        NameOf(level),
        ConfigSource.DynamicBrokerLogger,
        []);

    private static string NameOf(LogLevel level) => Names.Where(n => n.Level == level).Select(n => n.Name).FirstOrDefault("OFF");

    private static LogLevel? LevelOf(string name)
    {
        foreach (var known in Names)
        {
            if (known.Name == name)
            {
                return known.Level;
            }
        }

        return null;
    }
}
