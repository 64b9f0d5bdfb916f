using System.Text;
using FlyMQ.Base.Platforms;
using Spectre.Console;

namespace FlyMQ.Cli.Terminals;

/// <summary>The three standard streams of a run, and which of them a person is at.</summary>
internal sealed class Terminal(Stream input, Stream output, TextWriter error)
{
    private const int BufferBytes = 64 * 1024;

    public Stream Input { get; } = input;

    /// <summary>Buffered. A command that waits flushes it first.</summary>
    public Stream Output { get; } = new BufferedStream(output, BufferBytes);

    public TextWriter Error { get; } = error;

    public bool IsInputTerminal { get; init; }

    public bool IsOutputTerminal { get; init; }

    public bool IsErrorTerminal { get; init; }

    /// <summary>False for a terminal that cannot move its cursor.</summary>
    public bool UnderstandsEscapes { get; init; } = true;

    public bool WantsColour { get; init; } = true;

    public Func<(int Width, int Height)> Size { get; init; } = () => (80, 24);

    /// <summary>Reads a line from the keyboard without showing it. The argument is the prompt.</summary>
    public Func<string, CancellationToken, Task<string>> ReadSecretAsync { get; init; } = PromptAsync;

    public static Terminal OfProcess() =>
        new(Console.OpenStandardInput(), OpenOutput(), Console.Error)
        {
            IsInputTerminal = !Console.IsInputRedirected,
            IsOutputTerminal = !Console.IsOutputRedirected,
            IsErrorTerminal = !Console.IsErrorRedirected,
            UnderstandsEscapes = Environment.GetEnvironmentVariable("TERM") is not (null or "" or "dumb"),
            WantsColour = string.IsNullOrEmpty(Environment.GetEnvironmentVariable("NO_COLOR")),
            // A pseudo-terminal that nobody has given a size reports zeros.
            Size = () => Console.WindowWidth > 0 ? (Console.WindowWidth, Console.WindowHeight) : (80, 24),
        };

    /// <summary>Writes a line to standard output. A terminal gets its control characters as text.</summary>
    public void WriteLine(string line, string end = "\n") =>
        Output.Write(Encoding.UTF8.GetBytes((IsOutputTerminal ? SafeText.Of(line) : line) + end));

    /// <summary>Writes a line for people to standard error, after all earlier output.</summary>
    public void Tell(string line)
    {
        Output.Flush();
        Error.WriteLine(SafeText.Of(line));
    }

    /// <summary>Spectre's view of standard output, for colours and the cursor.</summary>
    public IAnsiConsole OpenScreen()
    {
        var writer = new StreamWriter(Output, new UTF8Encoding(false), leaveOpen: true) { AutoFlush = true };
        return AnsiConsole.Create(
            new AnsiConsoleSettings
            {
                Out = new ScreenOutput(writer, Size),
                Ansi = AnsiSupport.Yes,
                ColorSystem = WantsColour ? ColorSystemSupport.Standard : ColorSystemSupport.NoColors,
                Interactive = InteractionSupport.Yes,
                Enrichment = new ProfileEnrichment { UseDefaultEnrichers = false },
            }
        );
    }

    // The console's stream ignores a closed pipe, so "consume --follow | head" would never end. A FileStream reports it.
    // Files keep the console's stream, because a FileStream does not move the position that it shares with the shell.
    private static Stream OpenOutput()
    {
        if (!Console.IsOutputRedirected || Platform.BorrowOutput() is not { } output)
        {
            return Console.OpenStandardOutput();
        }

        var stream = new FileStream(output, FileAccess.Write, bufferSize: 0);
        return stream.CanSeek ? Console.OpenStandardOutput() : stream;
    }

    private static Task<string> PromptAsync(string prompt, CancellationToken cancellation) =>
        new TextPrompt<string>(Markup.Escape(SafeText.Of(prompt)))
            .Secret(mask: null)
            .ShowAsync(
                AnsiConsole.Create(
                    new AnsiConsoleSettings
                    {
                        Out = new AnsiConsoleOutput(Console.Error),
                        Interactive = InteractionSupport.Yes,
                    }
                ),
                cancellation
            );

    private sealed class ScreenOutput(TextWriter writer, Func<(int Width, int Height)> size) : IAnsiConsoleOutput
    {
        public TextWriter Writer => writer;

        public bool IsTerminal => true;

        public int Width => size().Width;

        public int Height => size().Height;

        public void SetEncoding(Encoding encoding)
        {
            // The output is always UTF-8.
        }
    }
}
