namespace FlyMQ.Base.Text;

/// <summary>Command lines as people and their scripts write them.</summary>
public static class WrittenArguments
{
    /// <summary>
    /// Gives <c>--key=</c> an empty value, as a script writes it when its variable is unset. The parser would take the
    /// next flag for the value.
    /// </summary>
    public static string[] WithEmptyValues(IEnumerable<string> arguments) =>
        [.. arguments.SelectMany(argument => IsEmptyFlag(argument) ? [argument[..^1], ""] : new[] { argument })];

    private static bool IsEmptyFlag(string argument) =>
        argument.StartsWith("--", StringComparison.Ordinal) && argument.IndexOf('=') == argument.Length - 1;
}
