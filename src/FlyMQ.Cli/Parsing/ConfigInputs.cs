using System.CommandLine;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Cli.Parsing;

/// <summary>The options that set and reset the keys of a topic or a node.</summary>
internal static class ConfigInputs
{
    public static Option<string[]> Set { get; } =
        Inputs.Texts("--config", "key=value", "Sets a key. Times and sizes may have units: retention.ms=7d.").Or("-c");

    public static Option<string[]> Reset { get; } =
        Inputs.Texts("--delete-config", "key", "Gives a key its default again.");

    public static IEnumerable<(string Name, string Value)> PairsOf(Invocation run) =>
        run.All(Set)
            .Select(text => Inputs.Pair(text, "--config retention.ms=7d"))
            .Select(pair => (pair.Name, Quantities.InUnitOf(pair.Name, pair.Value)));

    /// <summary>The keys of both options. One that is reset has null.</summary>
    public static Dictionary<string, string?> ChangesOf(Invocation run) =>
        Inputs.Unique<string?>([.. PairsOf(run), .. run.All(Reset).Select(key => (key, (string?)null))]);
}
