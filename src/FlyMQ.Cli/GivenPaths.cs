using FlyMQ.Base.Text;

namespace FlyMQ.Cli;

/// <summary>The paths in options and variables.</summary>
internal static class GivenPaths
{
    /// <summary>The path that the user means. One that exists as it is written stays as it is.</summary>
    /// <param name="source">The option or variable, for the message.</param>
    /// <exception cref="IOException">The path is empty, or is in a home folder that the user does not have.</exception>
    public static string Read(string written, string source) =>
        Path.Exists(written)
            ? written
            : WrittenText.PathOf(written, Environment.GetEnvironmentVariable("HOME")) switch
            {
                null => throw new IOException($"{source} begins with ~, and HOME is not set. Write the whole path."),
                "" => throw new IOException($"{source} is empty. Give it a path."),
                var path => path,
            };
}
