using FlyMQ.Base.Files;
using FlyMQ.Base.Platforms;

namespace FlyMQ.Base.Portable;

/// <summary>Turns the exceptions of .NET into those that <see cref="IFiles"/> promises.</summary>
internal static class FileErrors
{
    /// <returns>Null if the exception can stay as it is.</returns>
    public static IOException? Translate(Exception error, string path) =>
        error switch
        {
            UnauthorizedAccessException => new IOException(error.Message, error),
            IOException when SystemErrors.IsFull(error) => new StorageFullException(
                $"No room for more in {path}.",
                error
            ),
            IOException when SystemErrors.IsOutOfHandles(error) => new TooManyOpenFilesException(
                $"Cannot open {path}: too many files and connections are open. Raise the limit (ulimit -n).",
                error
            ),
            _ => null,
        };

    public static T Guard<T>(string path, Func<T> call)
    {
        try
        {
            return call();
        }
        catch (Exception e) when (Translate(e, path) is { } translated)
        {
            throw translated;
        }
    }

    public static void Guard(string path, Action call) => Guard(path, () =>
        {
            call();
            return true;
        });
}
