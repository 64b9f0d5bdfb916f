using System.CommandLine;
using System.CommandLine.Parsing;
using FlyMQ.Cli.Connections;

namespace FlyMQ.Cli.Parsing;

/// <summary>A command that works through the admin API.</summary>
internal sealed class ApiCommand : Command
{
    /// <param name="symbols">Its arguments and options.</param>
    /// <param name="run">Throws an <see cref="IOException"/> with what the user should do.</param>
    public ApiCommand(string name, string description, Symbol[] symbols, Func<Invocation, Task> run)
        : base(name, description)
    {
        foreach (var argument in symbols.OfType<Argument>())
        {
            Arguments.Add(argument);
        }

        foreach (var option in symbols.OfType<Option>())
        {
            Options.Add(option);
        }

        if (!Options.Any(option => option.Name == Inputs.Format.Name))
        {
            Options.Add(Inputs.Format);
        }

        Options.Add(ApiOptions.User);
        SetAction(
            async (parsed, cancellation) =>
            {
                RefuseUnknownOptions(parsed);
                using var invocation = new Invocation(parsed, cancellation);
                await run(invocation);
                invocation.TellMissingNodes();
                return invocation.ExitCode;
            }
        );
    }

    public string FullName =>
        Parents.First() is RootCommand ? $"flymq-cli {Name}" : $"flymq-cli {Parents.First().Name} {Name}";

    // The parser takes a misspelt option for a name, and "topics create --dryrun" would create that topic.
    private void RefuseUnknownOptions(ParseResult parsed)
    {
        var beforeDoubleDash = parsed.Tokens.TakeWhile(token => token.Type != TokenType.DoubleDash);
        var unknown = parsed
            .CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(argument => argument.Tokens)
            .FirstOrDefault(token => token.Value is ['-', _, ..] && beforeDoubleDash.Contains(token));
        if (unknown is not null)
        {
            throw new IOException(
                $"There is no option {unknown.Value}. If it is a name, write -- before it. See: {FullName} --help"
            );
        }
    }
}
