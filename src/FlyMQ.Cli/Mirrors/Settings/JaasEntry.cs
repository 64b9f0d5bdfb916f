using System.Text.RegularExpressions;

namespace FlyMQ.Cli.Mirrors.Settings;

/// <summary>A value of <c>sasl.jaas.config</c>: <c>Module required name="value" …;</c></summary>
internal sealed partial class JaasEntry(string module, Dictionary<string, string> options)
{
    private const string Gap = @"(?>(?:\s|/\*.*?\*/|//.*)*)";

    public string Module => module;

    public IReadOnlyDictionary<string, string> Options => options;

    public string? this[string option] => options.GetValueOrDefault(option);

    /// <returns>Null unless the text is one entry.</returns>
    public static JaasEntry? Parse(string text)
    {
        if (Entry().Match(text) is not { Success: true, Groups: var parts })
        {
            return null;
        }

        Dictionary<string, string> options = [];
        foreach (var (name, value) in parts["name"].Captures.Zip(parts["value"].Captures))
        {
            options[name.Value] = value.Value is ['"' or '\'', .. var quoted, _] ? Unescape(quoted) : value.Value;
        }

        return new JaasEntry(parts["module"].Value, options);
    }

    /// <summary>Kafka reads quoted text with <c>java.io.StreamTokenizer</c>, which has the escapes of C.</summary>
    private static string Unescape(string text) =>
        Escape()
            .Replace(text, escape => escape.Value[1..] switch
                {
                    [>= '0' and <= '7', ..] octal => $"{(char)Convert.ToInt32(octal, 8)}",
                    [var letter] when "abfnrtv".IndexOf(letter) is >= 0 and var index => $"{"\a\b\f\n\r\t\v"[index]}",
                    var other => other,
                });

    [GeneratedRegex(
        $$"""^{{Gap}}(?<module>(?>[\w.$]+)){{Gap}}(?i:required|requisite|sufficient|optional)\b"""
            + $$"""(?:{{Gap}}(?<name>[\w.$-]+){{Gap}}={{Gap}}(?<value>"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|(?>[\w.$*-]+)))*"""
            + $"{Gap};{Gap}$"
    )]
    private static partial Regex Entry();

    [GeneratedRegex(@"\\(?:[0-3][0-7]{2}|[0-7]{1,2}|.)")]
    private static partial Regex Escape();
}
