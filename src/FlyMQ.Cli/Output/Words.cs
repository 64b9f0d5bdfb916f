namespace FlyMQ.Cli.Output;

/// <summary>Parts of sentences.</summary>
internal static class Words
{
    /// <summary><c>1 record</c>, <c>2 records</c>.</summary>
    public static string Count(long count, string noun) => $"{count} {noun}{(count == 1 ? "" : "s")}";
}
