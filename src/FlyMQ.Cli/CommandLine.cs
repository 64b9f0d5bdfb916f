using System.CommandLine;
using System.CommandLine.Invocation;
using FlyMQ.Base.Text;
using FlyMQ.Cli.Audit;
using FlyMQ.Cli.Commands;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Jobs;
using FlyMQ.Cli.Mirrors;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Records;
using FlyMQ.Cli.Schemas;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli;

/// <summary>The commands of <c>flymq-cli</c>.</summary>
internal static class CommandLine
{
    public static RootCommand Root { get; } = CreateRoot();

    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(string[] arguments, Terminal terminal, CancellationToken cancellation)
    {
        var parsed = Root.Parse(
            WrittenArguments.WithEmptyValues(arguments),
            new ParserConfiguration { ResponseFileTokenReplacer = null }
        );
        if (parsed is { Action: ParseErrorAction, CommandResult.Command: ApiCommand command })
        {
            // The library would print the whole help below the mistake.
            foreach (var error in parsed.Errors)
            {
                // The library gives each choice a line, and Tell would escape those line breaks.
                var message = error.Message.Replace(":\n\t", ": ", StringComparison.Ordinal);
                terminal.Tell($"flymq-cli: {message.Replace("\n\t", ", ", StringComparison.Ordinal)}");
            }

            terminal.Tell($"See: {command.FullName} --help");
            return Exits.Failed;
        }

        var configuration = new TerminalConfiguration(terminal);
        var code = await Exits.GuardAsync(terminal, () => parsed.InvokeAsync(configuration, cancellation));
        // The library ends with 1 then, which stands for a bad answer here.
        return parsed.Errors.Count > 0 ? Exits.Failed : code;
    }

    private static RootCommand CreateRoot()
    {
        var root = new RootCommand("Asks and administers FlyMQ.")
        {
            TopicCommands.Create(),
            ProduceCommand.Create(),
            ConsumeCommand.Create(),
            GroupCommands.Create(),
            QueuesCommand.Create(),
            SchemaCommands.Create(),
            UserCommands.Create(),
            AclCommands.Create(),
            QuotaCommands.Create(),
            ClusterCommands.Create(),
            MirrorCommands.Create(),
            TieringCommands.Create(),
            BackupCommands.Create(),
            TransactionCommands.Create(),
            ClusterCommands.Health(),
            TopCommand.Create(),
            AuditCommand.Create(),
            CompletionCommand.Create(),
        };
        ApiOptions.AddTo(root);
        root.Options.Add(DataFolders.Option);
        return root;
    }
}
