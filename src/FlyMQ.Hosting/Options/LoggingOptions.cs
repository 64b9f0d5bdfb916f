using Microsoft.Extensions.Logging;
using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

/// <summary>Options of the broker's log.</summary>
public sealed record LoggingOptions
{
    public LogLevel Level { get; init; } = LoggingKeys.Level.Default;

    public LogFormat Format { get; init; } = LoggingKeys.Format.Default;

    public bool ToStandardOutput { get; init; } = LoggingKeys.Stdout.Default;

    internal static LoggingOptions From(OptionValues values) =>
        new() { Level = values.Get(LoggingKeys.Level), Format = values.Get(LoggingKeys.Format), ToStandardOutput = values.Get(LoggingKeys.Stdout) };
}

/// <summary>How a log line looks.</summary>
public enum LogFormat
{
    /// <summary>For people.</summary>
    Text,

    /// <summary>One JSON object per line.</summary>
    Json,
}

internal static class LoggingKeys
{
    public static readonly OptionSection Section = new("logging", "The broker's log, on standard error.");

    public static readonly OptionKey<LogLevel> Level = Section.Key(
        "level",
        Choice(
            ("trace", LogLevel.Trace), ("debug", LogLevel.Debug), ("info", LogLevel.Information), ("warning", LogLevel.Warning), ("error", LogLevel.Error),
            ("critical", LogLevel.Critical), ("none", LogLevel.None)),
        LogLevel.Information,
        "The lowest level that is written. `flymq-cli cluster set-log-level` changes it, or that of a single logger, while the broker runs; a restart resets them.");

    public static readonly OptionKey<LogFormat> Format = Section.Key(
        "format", Choice(("text", LogFormat.Text), ("json", LogFormat.Json)), LogFormat.Text, "Lines for people, or one JSON object per line.");

    public static readonly OptionKey<bool> Stdout = Section.Key(
        "stdout", OptionTypes.Boolean, false, "Whether the log goes to standard output instead, for tools that show all of standard error as errors.");
}
