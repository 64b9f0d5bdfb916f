namespace FlyMQ.Http;

/// <summary>The first line of a request, with its path and query.</summary>
public static class RequestLine
{
    /// <summary>A cursor of records has an offset for each partition.</summary>
    public const int MaxBytes = 128 * 1024;
}
