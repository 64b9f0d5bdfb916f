using System.Globalization;
using System.Text.RegularExpressions;
using FlyMQ.Base.Text;

namespace FlyMQ.Hosting.Options;

/// <summary>Turns a value as somebody wrote it, in any source, into the text that its key reads.</summary>
/// <param name="home">The user's home folder; null if there is none.</param>
internal sealed partial class WrittenValues(
    string? home,
    Surroundings surroundings,
    List<ConfigProblem> problems,
    List<string> warnings
)
{
    /// <summary>Null if the value has a problem, which is then noted.</summary>
    public OptionSetting? Clean(OptionSetting setting)
    {
        var (key, text) = (setting.Key, WrittenText.WithoutLineEnd(setting.Text));
        var bare = Unquoted(text.Trim());
        if (key.IsPath || key == OAuthKeys.Keys)
        {
            return CleanPath(setting, bare);
        }

        if (key == AuthorizationKeys.SuperUsers)
        {
            return setting with { Text = SuperUsersOf(setting, bare) };
        }

        if (!key.TryRead(text, out _))
        {
            return setting with { Text = Respelt(key, bare) is var other && key.TryRead(other, out _) ? other : text };
        }

        if (bare != text && key.Form == OptionForm.Text)
        {
            Warn(setting, "has quotes or blanks around it, and they are part of the value.");
        }

        return setting with
        {
            Text = text,
        };
    }

    // Docker's --env-file keeps quotes.
    private static string Unquoted(string text) => text is ['"', .., '"'] or ['\'', .., '\''] ? text[1..^1] : text;

    private static string Respelt(OptionKey key, string text) =>
        key.Form == OptionForm.Number ? WholeNumberOf(key, text) ?? text
        : key == LoggingKeys.Level && text.Equals("warn", StringComparison.OrdinalIgnoreCase) ? "warning"
        : text;

    private static string? WholeNumberOf(OptionKey key, string text)
    {
        var unit = OptionUnit.Of(key);
        var number =
            !Thousands().IsMatch(text)
            && decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var plain)
                ? plain
                : unit?.Read(text) / unit?.Factor;
        return number is { } whole && decimal.IsInteger(whole)
            ? whole.ToString("0", CultureInfo.InvariantCulture)
            : null;
    }

    private OptionSetting? CleanPath(OptionSetting setting, string bare)
    {
        var meant = WrittenText.PathOf(bare, home);
        var problem =
            meant is null ? "begins with ~, and HOME is not set"
            : meant is ['~' or '$', ..] ? $"begins with {meant[0]}, which only a shell expands"
            // Kafka's log.dirs is a list.
            : setting.Key == BrokerKeys.DataDir && meant.Contains(',')
                ? "is a list, and a broker has one data folder. A folder with a comma in its name has to exist"
            : null;
        if (problem is null && meant == setting.Text)
        {
            return setting;
        }

        // An earlier start may have put data there.
        if (surroundings.Exists(setting.Text))
        {
            Warn(
                setting,
                "has a ~, $, comma, quote, blank or line end. That path exists, so it is used as it is written."
            );
            return setting;
        }

        if (problem is not null)
        {
            problems.Add(new(setting.Key.Name, setting.Text, setting.Source, $"{problem}; accepted: the whole path"));
            return null;
        }

        return setting with
        {
            Text = meant!,
        };
    }

    private string SuperUsersOf(OptionSetting setting, string bare)
    {
        var text = CommaBeforeUser().Replace(bare, ";");
        if (text.Length == 0)
        {
            Warn(setting, "is empty, so admin is no super user either.");
        }

        foreach (var odd in text.Split(';', StringSplitOptions.TrimEntries).Where(p => OddPrincipal().IsMatch(p)))
        {
            Warn(setting, $"has \"{odd}\", which may match nobody. Write User:NAME for each, separated by ';'.");
        }

        return text;
    }

    private void Warn(OptionSetting setting, string what) =>
        warnings.Add($"{setting.Key.Name} ({setting.Source}) {what}");

    // 30.000 is thirty thousand to some, and thirty to others.
    [GeneratedRegex(@"^[0-9]{1,3}\.[0-9]{3}$")]
    private static partial Regex Thousands();

    // In a certificate's name, a comma is escaped or comes before ATTRIBUTE=.
    [GeneratedRegex(@"(?<!\\),\s*(?=User:)")]
    private static partial Regex CommaBeforeUser();

    [GeneratedRegex(@"^(?!User:).*:|(?<!\\),[^=]*$|\sUser:")]
    private static partial Regex OddPrincipal();
}
