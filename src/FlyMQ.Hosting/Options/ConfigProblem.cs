namespace FlyMQ.Hosting.Options;

/// <summary>Something in the configuration that is not accepted.</summary>
/// <param name="Key">As it was written.</param>
/// <param name="Value">As it was written; null when there is none.</param>
/// <param name="Source">The place of the setting: <c>flymq.json:3:5</c>, <c>flag</c>, <c>environment FLYMQ_…</c>.</param>
/// <param name="What">The problem, and the accepted values.</param>
public sealed record ConfigProblem(string Key, string? Value, string Source, string What)
{
    private const int LongestShown = 200;

    private static readonly string[] SecretWords = ["pass", "secret", "token", "jaas", "keystore.key", "header"];

    /// <summary>DNS or the network may mend it, as they do while a machine boots.</summary>
    public bool MayPass { get; init; }

    public static ConfigProblem NotAccepted(OptionKey key, string value, string source) =>
        new(key.Name, key.Shown(value), source, KafkaListeners.Advice(key, value) ?? $"not accepted; accepted: {key.Accepted}{UnitsOf(key, value)}");

    public static ConfigProblem Unknown(string name, string? value, string source)
    {
        var nearest = OptionKeys.Nearest(name);
        var unit = OtherFormats.CounterpartOf(name) is null ? "" : OtherFormats.UnitOf(nearest);
        // The name of a secret may be misspelt, or be Kafka's.
        var isSecret = nearest.Secret || SecretWords.Any(word => name.Contains(word, StringComparison.OrdinalIgnoreCase));
        return new(name, value is { Length: > 0 } && isSecret ? OptionEntry.Masked : value, source, $"unknown key; the nearest known key is {nearest.Name}{unit} (accepted: {nearest.Accepted})");
    }

    private static string UnitsOf(OptionKey key, string value) =>
        OptionUnit.Of(key) is { } unit && value.Any(char.IsLetter) ? $". That counts whole {unit.Name}; units: {unit.Written}" : "";

    public override string ToString() => Value switch
    {
        null => $"{Key} ({Source}): {What}",
        { Length: > LongestShown } => $"{Key} = \"{Value[..LongestShown]}…\" ({Source}): {What}",
        _ => $"{Key} = \"{Value}\" ({Source}): {What}",
    };
}
