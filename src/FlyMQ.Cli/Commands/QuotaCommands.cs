using System.CommandLine;
using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Metadata.Configs;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli quotas</c>.</summary>
internal static class QuotaCommands
{
    private const string Example = "producer_byte_rate=10MB";

    private static readonly Option<string[]> For = Inputs
        .Texts(
            "--for",
            "type[=name]",
            "user=anna, client-id=billing or ip=10.0.0.7. A type alone is the default for that type."
        )
        .Needed();

    public static Command Create() =>
        new("quotas", "Limits on what clients may do in a second.") { List(), Set(), Delete() };

    private static ApiCommand List() =>
        new("list", "Lists quotas.", [], async run =>
            run.Show(
                Answer.Of(
                    await run.Api.ListAsync<QuotaInfo>("quotas"),
                    QuotaGrid,
                    "There are no quotas. See: flymq-cli quotas set --help"
                )
            )
        );

    private static ApiCommand Set()
    {
        var values = new Argument<string[]>("quota=value")
        {
            Description = $"For example {Example}.",
            Arity = ArgumentArity.OneOrMore,
        };
        return new("set", "Sets quotas.", [values, For, Inputs.DryRun], run =>
        {
            var quota = new QuotaInfo(EntityOf(run), Inputs.Unique(run.Get(values).Select(ParseValue)));
            return run.ChangeAsync(dry => SendAsync(run, quota, dry));
        });
    }

    private static ApiCommand Delete()
    {
        var keys = new Argument<string[]>("quota")
        {
            Description = "For example producer_byte_rate. Else all.",
            Arity = ArgumentArity.ZeroOrMore,
        };
        return new("delete", "Deletes quotas.", [keys, For, Inputs.Yes, Inputs.DryRun], async run =>
        {
            var entity = EntityOf(run);
            string[] names = run.Get(keys) is [_, ..] some
                ? some
                :
                [
                    .. (await run.Api.ListAsync<QuotaInfo>("quotas"))
                        .Where(q => q.Entity.ToHashSet().SetEquals(entity))
                        .SelectMany(q => q.Values.Keys),
                ];
            if (names.Length == 0)
            {
                throw new IOException($"There is no quota for {TextOf(entity)}. See: flymq-cli quotas list");
            }

            var quota = new QuotaInfo(entity, Inputs.Unique(names.Select(name => (name, (double?)null))));
            await run.ChangeAsync(
                dry => SendAsync(run, quota, dry),
                $"Delete {string.Join(", ", names)} for {TextOf(entity)}"
            );
        });
    }

    private static async Task<Answer> SendAsync(Invocation run, QuotaInfo quota, bool dry) =>
        Answer.Of(
            await run.Api.SendAsync<ChangeResult>(
                HttpMethod.Patch,
                new ApiPath("quotas").With("dry_run", dry),
                Json.Of(quota)
            )
        );

    private static Dictionary<string, string?> EntityOf(Invocation run) =>
        Inputs.Unique(
            run.All(For).Select(text => text.Split('=', 2)).Select(parts => (parts[0], parts.ElementAtOrDefault(1)))
        );

    private static (string, double?) ParseValue(string text)
    {
        var (name, value) = Inputs.Pair(text, Example);
        if (name.EndsWith("_byte_rate", StringComparison.Ordinal) && Quantities.Bytes(value) is { } bytes)
        {
            return (name, (double)bytes);
        }

        return
            double.TryParse(value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            && double.IsFinite(number)
            ? (name, number)
            : throw new IOException($"{name} does not accept {value}. Write a number, like {Example}");
    }

    private static string TextOf(IReadOnlyDictionary<string, string?> entity) =>
        string.Join(
            ' ',
            entity.Select(part => part.Value is null ? $"{part.Key} (default)" : $"{part.Key}={part.Value}")
        );

    private static Grid QuotaGrid(IEnumerable<QuotaInfo> quotas) =>
        Grid.Of(
            quotas.SelectMany(quota => quota.Values.Select(value => (quota.Entity, value.Key, value.Value))),
            ("for", q => TextOf(q.Entity)),
            ("quota", q => q.Key),
            ("value", q => Cell.Decimal(q.Value) with { Text = Cell.Decimal(q.Value).Exact })
        );
}
