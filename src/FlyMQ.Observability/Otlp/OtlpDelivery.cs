namespace FlyMQ.Observability.Otlp;

/// <summary>The outcome of an export.</summary>
/// <param name="Accepted">The spans or points that the endpoint has kept.</param>
/// <param name="Rejected">Those that it has left out of requests that it took.</param>
/// <param name="Problem">The reason why it did not take all requests, in sentences; null if it did.</param>
public readonly record struct OtlpDelivery(long Accepted, long Rejected, string? Problem);
