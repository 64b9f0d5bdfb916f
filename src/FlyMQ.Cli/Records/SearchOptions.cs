using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Records;

/// <summary>The options of <c>consume</c> that choose records by their content. The broker does the search.</summary>
internal static class SearchOptions
{
    public static Option<string?> Key { get; } = Inputs.Text("--key", "key", "Only records with this key.").Or("-k");

    public static Option<string> KeyAs { get; } =
        Inputs.Choice("--key-as", "Shows and searches keys in this form.", RecordViews.Names);

    public static Option<string> ValueAs { get; } =
        Inputs.Choice("--value-as", "The same for values.", RecordViews.Names);

    public static Option<bool> Decode { get; } =
        Inputs.Flag("--decode", "Shows and searches keys and values as JSON, if they name a schema of the registry.");

    private static readonly (string Parameter, Option<string?> Option)[] OfKey =
    [
        ("key_equals", Key),
        ("key", Inputs.Text("--key-contains", "text", "Only keys that contain this.")),
        ("key_pattern", Inputs.Text("--key-pattern", "regex", "Only keys in which this regular expression is found.")),
    ];

    private static readonly (string Parameter, Option<string?> Option)[] OfValue =
    [
        ("value", Inputs.Text("--value-contains", "text", "Only values that contain this.")),
        ("pattern", Inputs.Text("--pattern", "regex", "Only values in which this regular expression is found.")),
    ];

    private static readonly (string Parameter, Option<string[]> Option)[] Repeated =
    [
        (
            "field",
            Inputs.Texts(
                "--field",
                "condition",
                "Only JSON with such a field: customer.name=anna, 'total>=100', note~urgent, error."
            )
        ),
        (
            "header",
            Inputs
                .Texts("--header", "name[=text]", "Only records with this header, whose value contains the text.")
                .Or("-H")
        ),
    ];

    private static readonly Option<bool> IgnoreCase = Inputs
        .Flag("--ignore-case", "Searches in upper and lower case.")
        .Or("-i");

    public static IEnumerable<Option> All =>
        [
            .. OfKey.Concat(OfValue).Select(o => o.Option),
            .. Repeated.Select(o => o.Option),
            IgnoreCase,
            KeyAs,
            ValueAs,
            Decode,
        ];

    /// <summary>Adds the search to a path. It stays the same if the broker has nothing to search or decode.</summary>
    /// <exception cref="IOException">An option could have no effect.</exception>
    public static ApiPath AddTo(ApiPath path, Invocation run)
    {
        var search = Add(Add(path, OfKey, "key_as", KeyAs), OfValue, "value_as", ValueAs);
        foreach (var (parameter, option) in Repeated)
        {
            search = run.All(option).Contains("")
                ? throw new IOException($"{option.Name} is empty. Give it a name, or leave it out.")
                : run.All(option).Aggregate(search, (before, text) => before.With(parameter, text));
        }

        var isSearch =
            Repeated.Any(o => run.All(o.Option) is not [])
            || OfKey.Concat(OfValue).Any(o => run.Get(o.Option) is not null);
        return run.Get(IgnoreCase) && !isSearch
            ? throw new IOException("--ignore-case needs something to search for, such as --value-contains.")
            : search.With("ignore_case", run.Get(IgnoreCase)).With("decode", run.Get(Decode));

        // An earlier broker refuses the parameter of a view, so only a search has it. A key or value with a view is not decoded.
        ApiPath Add(
            ApiPath before,
            (string Parameter, Option<string?> Option)[] options,
            string parameter,
            Option<string> view
        )
        {
            var after = options.Aggregate(before, (built, o) => built.With(o.Parameter, run.Get(o.Option)));
            return (after == before && !run.Get(Decode)) || run.Get(view) == RecordViews.Text
                ? after
                : after.With(parameter, run.Get(view));
        }
    }
}
