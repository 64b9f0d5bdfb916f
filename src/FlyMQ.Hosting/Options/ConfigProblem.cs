namespace FlyMQ.Hosting.Options;

/// <summary>Something in the configuration that is not accepted.</summary>
/// <param name="Key">As it was written.</param>
/// <param name="Value">As it was written; null when there is none.</param>
/// <param name="Source">The place of the setting: <c>flymq.json:3:5</c>, <c>flag</c>, <c>environment FLYMQ_…</c>.</param>
/// <param name="What">The problem, and the accepted values.</param>
internal sealed record ConfigProblem(string Key, string? Value, string Source, string What)
{
    private const int LongestShown = 200;

    public static ConfigProblem NotAccepted(OptionKey key, string value, string source) =>
        new(key.Name, key.Shown(value), source, $"not accepted; accepted: {key.Accepted}");

    public static ConfigProblem Unknown(string name, string? value, string source)
    {
        var nearest = OptionKeys.Nearest(name);
        // The name of a secret may be misspelt.
        return new(name, value is not null && nearest.Secret ? nearest.Shown(value) : value, source, $"unknown key; the nearest known key is {nearest.Name} (accepted: {nearest.Accepted})");
    }

    public override string ToString() => Value switch
    {
        null => $"{Key} ({Source}): {What}",
        { Length: > LongestShown } => $"{Key} = \"{Value[..LongestShown]}…\" ({Source}): {What}",
        _ => $"{Key} = \"{Value}\" ({Source}): {What}",
    };
}
