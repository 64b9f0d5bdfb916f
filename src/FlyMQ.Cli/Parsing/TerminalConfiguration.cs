using System.CommandLine;
using System.Text;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Parsing;

/// <summary>Carries the terminal of a run through the parser to the command.</summary>
internal sealed class TerminalConfiguration : InvocationConfiguration
{
    private readonly Terminal _terminal;

    public TerminalConfiguration(Terminal terminal)
    {
        _terminal = terminal;
        EnableDefaultExceptionHandler = false;
        Output = new StreamWriter(terminal.Output, new UTF8Encoding(false)) { AutoFlush = true };
        Error = terminal.Error;
    }

    public static Terminal Of(ParseResult parsed) => ((TerminalConfiguration)parsed.InvocationConfiguration)._terminal;
}
