using static FlyMQ.Hosting.Options.OptionTypes;

namespace FlyMQ.Hosting.Options;

/// <summary>The broker's shutdown.</summary>
public sealed record ShutdownOptions
{
    public int TimeoutMs { get; init; } = ShutdownKeys.TimeoutMs.Default;

    internal static ShutdownOptions From(OptionValues values) => new() { TimeoutMs = values.Get(ShutdownKeys.TimeoutMs) };
}

internal static class ShutdownKeys
{
    public static readonly OptionSection Section = new("shutdown", "The broker's shutdown.");

    public static readonly OptionKey<int> TimeoutMs = Section.Key(
        "timeout_ms", Whole(1, 3_600_000), 30_000,
        "How long the broker may take after SIGTERM, SIGINT, SIGQUIT or SIGHUP to answer the requests in flight and close its logs. A second signal ends it at once.");
}
