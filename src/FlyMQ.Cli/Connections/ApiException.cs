namespace FlyMQ.Cli.Connections;

/// <summary>A request to the admin API has failed. The message says what to do next.</summary>
/// <param name="status">HTTP's status; null if no answer came.</param>
/// <param name="error">Kafka's name of the error.</param>
internal sealed class ApiException(string message, int? status = null, string? error = null) : IOException(message)
{
    public int? Status { get; } = status;

    public string? Error { get; } = error;

    /// <summary>True for what a restart of a node causes.</summary>
    public bool IsTransient => Status is null or 502 or 503 or 504;
}
