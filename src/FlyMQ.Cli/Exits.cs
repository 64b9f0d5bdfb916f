namespace FlyMQ.Cli;

/// <summary>The exit codes, and the errors that a person can mend.</summary>
internal static class Exits
{
    public const int Ok = 0;

    /// <summary>The command did its work, and the answer is bad: a trail that was changed, or an export that lacks a node.</summary>
    public const int Bad = 1;

    /// <summary>The command could not do its work.</summary>
    public const int Failed = 2;

    public static async Task<int> GuardAsync(Func<Task<int>> run)
    {
        try
        {
            return await run();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            await Console.Error.WriteLineAsync($"flymq-cli: {error.Message}");
            return Failed;
        }
        catch (OperationCanceledException)
        {
            // Ctrl-C.
            return Failed;
        }
    }
}
