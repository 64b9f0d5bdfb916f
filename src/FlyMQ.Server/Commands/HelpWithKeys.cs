using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using FlyMQ.Hosting.Options;

namespace FlyMQ.Server.Commands;

/// <summary>The library's help, then the keys that most people need. <c>--help all</c> has every key by section.</summary>
internal sealed class HelpWithKeys(HelpAction library) : SynchronousCommandLineAction
{
    private const string Short = """
        Settings, as --KEY VALUE, as the variable FLYMQ_KEY, or in the file:
          --data_dir /srv/flymq                The folder of all data.
          --listeners clients=localhost:9092   The addresses for clients.
          --topics.retention_ms 7d             How long records are kept.
          --help all                           Shows every key.
        """;

    public override bool ClearsParseErrors => true;

    public override int Invoke(ParseResult parseResult)
    {
        // Unknown arguments are left to the loader only; the library would list them as something to give.
        parseResult.CommandResult.Command.TreatUnmatchedTokensAsErrors = true;
        var code = library.Invoke(parseResult);
        if (parseResult.CommandResult.Command is not RootCommand)
        {
            return code;
        }

        var output = parseResult.InvocationConfiguration.Output;
        if (!parseResult.UnmatchedTokens.Contains("all"))
        {
            output.WriteLine(Short);
            return code;
        }

        output.WriteLine("Configuration keys: as --KEY VALUE, as the environment variable FLYMQ_KEY, or in the file.");
        foreach (var section in OptionKeys.Sections)
        {
            output.WriteLine();
            output.WriteLine($"{(section.Name.Length == 0 ? "" : section.Name + ": ")}{section.About}");
            foreach (var key in section.Keys)
            {
                output.WriteLine($"  --{key.Name}  [{key.DefaultText}]");
                output.WriteLine($"      {key.About}");
            }
        }

        return code;
    }
}
