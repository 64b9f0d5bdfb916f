namespace FlyMQ.Metadata.Configs;

/// <summary>One configuration key of Kafka's as FlyMQ has it.</summary>
/// <param name="Default">Kafka's default as text; null for none.</param>
/// <param name="About">The effect of the key, in our words.</param>
public sealed record ConfigKey(string Name, ConfigType Type, string? Default, ConfigRule Rule, string About)
{
    private const int MaxQuoted = 100;

    /// <summary>Accepted, kept, shown and checked, but nothing in FlyMQ acts on it yet.</summary>
    public bool NoEffectYet { get; init; }

    /// <summary>Steers a part of Kafka that FlyMQ does not have: accepted, kept, shown and checked, so that scripts written for Kafka go on.</summary>
    public bool NoEffect { get; init; }

    /// <summary>Kafka has no such key. Tools that copy a description to Kafka get it only from a topic that sets it.</summary>
    public bool IsListedOnlyIfSet { get; init; }

    public bool Sensitive { get; init; }

    /// <summary>Broker keys: cannot be changed while the broker runs. Topic, group and client-metrics keys always can.</summary>
    public bool ReadOnly { get; init; }

    /// <summary>The broker keys that give a topic or group key its value while it has none itself, strongest first.</summary>
    public IReadOnlyList<BrokerSynonym> BrokerSynonyms { get; init; } = [];

    /// <summary>The text that DescribeConfigs and the documentation show.</summary>
    public string Documentation => NoEffectYet ? $"{About} No effect yet." : NoEffect ? $"{About} No effect in FlyMQ." : About;

    /// <summary>
    /// The reason why a value is refused, in Kafka's words: <c>Invalid value -5 for configuration retention.ms: Value must be at least -1</c>.
    /// Null when it is accepted.
    /// </summary>
    public string? Problem(string? value) => value switch
    {
        null => $"Invalid value null for configuration {Name}: Value must not be null",
        _ when (ConfigValues.Problem(Type, value) ?? Rule.Problem(Type, value.Trim())) is { } problem =>
            $"Invalid value {(Sensitive ? "[hidden]" : Quoted(value))} for configuration {Name}: {problem}",
        _ => null,
    };

    // After an APPEND the value has the whole stored list. Waiting requests would keep it in their answers, and it would push the reason out of the message.
    private static string Quoted(string value) => value.Length <= MaxQuoted ? value : $"{value.AsSpan(0, char.IsHighSurrogate(value[MaxQuoted - 1]) ? MaxQuoted - 1 : MaxQuoted)}…";
}
