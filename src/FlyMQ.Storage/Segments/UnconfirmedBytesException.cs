namespace FlyMQ.Storage.Segments;

/// <summary>
/// The replay cannot confirm the <see cref="UncoveredBytes"/> of a segment, so the store has to begin its recovery again and cut them off. It is no <see cref="IOException"/>, because it must not fence a log.
/// </summary>
/// <param name="path">The segment's file.</param>
internal sealed class UnconfirmedBytesException(string path) : Exception($"The journal does not confirm the end of {path}.")
{
    public string Path => path;
}
