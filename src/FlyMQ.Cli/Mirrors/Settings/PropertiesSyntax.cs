using System.Globalization;
using System.Text.RegularExpressions;

namespace FlyMQ.Cli.Mirrors.Settings;

/// <summary>A setting of a client, and the line in which it begins. It does not print its value, which may be a secret.</summary>
internal sealed record Property(string Key, string Value, int Line)
{
    public override string ToString() => $"{Key} in line {Line}";
}

/// <summary>The two ways in which clients read a file of settings. Both trim values, and let the last of a key win.</summary>
internal static partial class PropertiesSyntax
{
    /// <summary>As <c>java.util.Properties</c>: a backslash escapes a character, or joins two lines.</summary>
    public static Dictionary<string, Property> OfJava(string[] lines)
    {
        Dictionary<string, Property> properties = [];
        for (var next = 0; next < lines.Length; )
        {
            var line = lines[next++].TrimStart();
            if (line is "" or ['#' or '!', ..])
            {
                continue;
            }

            var number = next;
            while ((line.Length - line.TrimEnd('\\').Length) % 2 == 1)
            {
                line = line[..^1] + (next < lines.Length ? lines[next++].TrimStart() : "");
            }

            var pair = JavaPair().Match(line).Groups;
            var key = Unescape(pair["key"].Value);
            properties[key] = new Property(key, Unescape(pair["value"].Value).Trim(), number);
        }

        return properties;
    }

    /// <summary>As kcat and librdkafka's examples: a value is the rest of its line.</summary>
    public static Dictionary<string, Property> OfLibrdkafka(string[] lines)
    {
        Dictionary<string, Property> properties = [];
        foreach (var (index, line) in lines.Index())
        {
            if (line.Split('=', 2, StringSplitOptions.TrimEntries) is [[not '#', ..] key, var value])
            {
                properties[key] = new Property(key, value, index + 1);
            }
        }

        return properties;
    }

    private static string Unescape(string text) =>
        Escape()
            .Replace(text, escape => escape.Value[1..] switch
                {
                    "t" => "\t",
                    "n" => "\n",
                    "r" => "\r",
                    "f" => "\f",
                    ['u', _, ..] code =>
                        $"{(char)int.Parse(code[1..], NumberStyles.HexNumber, CultureInfo.InvariantCulture)}",
                    var other => other,
                });

    [GeneratedRegex(@"^(?<key>(?:\\.|[^\\=:\s])*)\s*[=:]?(?<value>.*)$")]
    private static partial Regex JavaPair();

    [GeneratedRegex(@"\\(?:u[0-9a-fA-F]{4}|.)")]
    private static partial Regex Escape();
}
