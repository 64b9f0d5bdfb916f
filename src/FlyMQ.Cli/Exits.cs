using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli;

/// <summary>The exit codes, and the errors that a person can mend.</summary>
internal static class Exits
{
    public const int Ok = 0;

    /// <summary>The command did its work, and the answer is bad: a trail that was changed, an answer that lacks a node, or poor health.</summary>
    public const int Bad = 1;

    /// <summary>The command could not do its work.</summary>
    public const int Failed = 2;

    /// <summary>EPIPE, which .NET puts into <see cref="Exception.HResult"/>.</summary>
    private const int BrokenPipe = 32;

    public static async Task<int> GuardAsync(Terminal terminal, Func<Task<int>> run)
    {
        var code = Ok;
        try
        {
            code = await run();
            terminal.Output.Flush();
            return code;
        }
        catch (IOException error) when (error.HResult == BrokenPipe)
        {
            // The reader has seen enough, as "head" does.
            return code;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            await terminal.Error.WriteLineAsync($"flymq-cli: {SafeText.Of(error.Message)}");
            return Failed;
        }
        catch (OperationCanceledException)
        {
            // Ctrl-C.
            return Failed;
        }
    }
}
