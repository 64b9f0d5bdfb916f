using System.CommandLine;
using System.CommandLine.Parsing;
using System.Globalization;
using FlyMQ.Cli.Output;

namespace FlyMQ.Cli.Parsing;

/// <summary>The options that many commands share, and the ways to make others.</summary>
internal static class Inputs
{
    public static Option<string> Format { get; } =
        Choice("--output", "The format.", Answer.TableFormat, Answer.JsonFormat, Answer.CsvFormat).Or("-o");

    public static Option<bool> DryRun { get; } = Flag("--dry-run", "Says what would happen, and changes nothing.");

    public static Option<bool> Yes { get; } = Flag("--yes", "Does not ask.").Or("-y");

    public static Option<string?> Filter { get; } = Text("--filter", "text", "Only names that contain this.");

    // A flag that may take "true" or "false" would swallow a topic of that name.
    public static Option<bool> Flag(string name, string about) =>
        new(name) { Description = about, Arity = ArgumentArity.Zero };

    public static Option<string?> Text(string name, string value, string about) =>
        new(name) { Description = about, HelpName = value };

    public static Option<string[]> Texts(string name, string value, string about) =>
        new(name) { Description = $"{about} Can be repeated.", HelpName = value };

    /// <param name="choices">The first is the default.</param>
    public static Option<string> Choice(string name, string about, params string[] choices) =>
        new Option<string>(name) { Description = about, DefaultValueFactory = _ => choices[0] }.AcceptOnlyFromAmong(
            choices
        );

    public static Option<long?> Number(string name, string about, long min, long max = int.MaxValue) =>
        new(name)
        {
            Description = about,
            HelpName = "number",
            CustomParser = result => ParseNumber(result, name, result.Tokens[0].Value, min, max),
        };

    /// <summary>Partitions, as <c>0,2,5</c> or by repeating the option.</summary>
    public static Option<int[]> Partitions(string about) =>
        new("--partition", "-p")
        {
            Description = $"{about} For example 0 or 0,2,5.",
            HelpName = "numbers",
            CustomParser = result =>
                [
                    .. result
                        .Tokens.SelectMany(token => token.Value.Split(','))
                        .Select(text => (int)(ParseNumber(result, "--partition", text, 0, int.MaxValue) ?? 0))
                        .Distinct(),
                ],
        };

    public static Option<T> Or<T>(this Option<T> option, string alias)
    {
        option.Aliases.Add(alias);
        return option;
    }

    public static Option<T> Needed<T>(this Option<T> option)
    {
        option.Required = true;
        return option;
    }

    /// <summary>Splits <c>name=value</c> at its first <c>=</c>.</summary>
    public static (string Name, string Value) Pair(string text, string example) =>
        text.Split('=', 2) is [{ Length: > 0 } name, var value]
            ? (name, value)
            : throw new IOException($"{text} is not of the form name=value. Write it like {example}");

    /// <summary>Makes a dictionary, and refuses a name that comes twice.</summary>
    public static Dictionary<string, T> Unique<T>(IEnumerable<(string Name, T Value)> pairs)
    {
        Dictionary<string, T> unique = [];
        foreach (var (name, value) in pairs)
        {
            if (!unique.TryAdd(name, value))
            {
                throw new IOException($"{name} is given twice. Give it once.");
            }
        }

        return unique;
    }

    private static long? ParseNumber(ArgumentResult result, string name, string text, long min, long max)
    {
        if (
            long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var n)
            && n >= min
            && n <= max
        )
        {
            return n;
        }

        result.AddError($"{name} does not accept {text}. Accepted: a whole number from {min} to {max}.");
        return null;
    }
}
