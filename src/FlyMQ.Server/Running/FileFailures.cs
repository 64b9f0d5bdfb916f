using FlyMQ.Base.Platforms;

namespace FlyMQ.Server.Running;

/// <summary>Says how to mend a start that has failed for a file. Pure.</summary>
internal static class FileFailures
{
    /// <param name="user">The name of this process's user.</param>
    /// <returns>Null when <paramref name="error"/> is about something else.</returns>
    public static string? Explain(Exception error, string dataDir, string user)
    {
        List<Exception> causes = [];
        for (var cause = error; cause is not null; cause = cause.InnerException)
        {
            causes.Add(cause);
        }

        if (!causes.Exists(cause => cause is IOException or UnauthorizedAccessException))
        {
            return null;
        }

        var inside = Path.TrimEndingDirectorySeparator(dataDir) + Path.DirectorySeparatorChar;
        return causes.Exists(e => SystemErrors.IsDenied(e) && e.Message.Contains(inside, StringComparison.Ordinal))
            ? $"{error.Message.TrimEnd('.')}. The broker's user has to own all of the data folder. Run the broker as "
                + $"its owner, or give it to this user: sudo chown -R {Quoted($"{user}:")} {Quoted(dataDir)}"
            : error.Message;
    }

    // Somebody will paste the command into a shell.
    private static string Quoted(string text) =>
        text.All(c => char.IsAsciiLetterOrDigit(c) || c is '/' or '.' or '_' or '-' or ':')
            ? text
            : $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
}
