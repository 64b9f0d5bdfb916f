using System.CommandLine;
using FlyMQ.Base.Text;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Audit;

/// <summary>The options that choose events.</summary>
internal sealed class FilterOptions
{
    private readonly IReadOnlyList<(AuditParameter Parameter, Option<string?> Option)> _options = [.. AuditParameter.All.Select(p => (p, OptionOf(p)))];

    public void AddTo(Command command)
    {
        foreach (var (_, option) in _options)
        {
            command.Options.Add(option);
        }
    }

    public EventFilter Read(ParseResult parsed)
    {
        var given = _options.Select(o => (o.Parameter, Value: parsed.GetValue(o.Option) is { } text ? Clean(o.Parameter, text) : null)).Where(o => o.Value is not null).ToList();
        return new EventFilter(
            given.Aggregate(new AuditQuery(), (query, o) => o.Parameter.AddTo(query, o.Value!)!),
            string.Concat(given.Select(o => $"&{o.Parameter.Name}={Uri.EscapeDataString(o.Value!)}")));
    }

    // The broker gets a fixed time, so that all pages of an answer have the same one.
    private static string Clean(AuditParameter parameter, string text) => parameter.Fix(WrittenText.WithoutLineEnd(text), DateTimeOffset.UtcNow);

    private static Option<string?> OptionOf(AuditParameter parameter)
    {
        var name = "--" + parameter.Name.Replace('_', '-');
        var also = parameter.IsTime ? $" Also {WrittenTime.Relative}." : "";
        var option = new Option<string?>(name) { Description = parameter.About + also, HelpName = parameter.ValueName };
        option.Validators.Add(r =>
        {
            try
            {
                if (r.Tokens is [var token] && parameter.AddTo(new AuditQuery(), Clean(parameter, token.Value)) is null)
                {
                    r.AddError($"{name} does not accept {token.Value}. Accepted: {parameter.Accepted}.{also}");
                }
            }
            catch (FormatException error)
            {
                r.AddError($"{name} does not accept {r.Tokens[0].Value}. {error.Message} Accepted: {parameter.Accepted}.{also}");
            }
        });
        return option;
    }
}

/// <summary>The events that somebody asks for.</summary>
/// <param name="Query">For files.</param>
/// <param name="Parameters">For a URL. Each begins with <c>&amp;</c>.</param>
internal sealed record EventFilter(AuditQuery Query, string Parameters);
