using FlyMQ.Observability.Otlp;

namespace FlyMQ.Hosting.Options;

/// <summary>One key with the value that holds.</summary>
/// <param name="Source">The origin of the value, for people: <c>default</c>, <c>flymq.json:3:5</c>, <c>environment FLYMQ_…</c>, <c>flag</c>.</param>
public sealed record OptionEntry(OptionKey Key, string Text, string Source)
{
    public const string Masked = OtlpEndpoint.Masked;

    public string Shown => Key.Shown(Text);
}

/// <summary>The configuration that results from all sources.</summary>
/// <param name="Entries">Every key, in the order of the registry.</param>
/// <param name="Problems">All of them; with any, <paramref name="Options"/> is null.</param>
public sealed record EffectiveConfig(
    IReadOnlyList<OptionEntry> Entries, IReadOnlyList<ConfigProblem> Problems, IReadOnlyList<string> Warnings, BrokerOptions? Options);
