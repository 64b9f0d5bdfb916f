namespace FlyMQ.Observability.Health;

/// <summary>Results of the probe's writes to the data folder.</summary>
/// <param name="LatencyMs">The duration of the last write that succeeded; null before the first.</param>
/// <param name="PendingMs">How long the one under way has taken so far; 0 when there is none.</param>
/// <param name="Error">Why the last one failed; null when it did not.</param>
/// <param name="Full">It failed for want of room.</param>
public sealed record ProbeFacts(long? LatencyMs, long PendingMs, string? Error, bool Full)
{
    public static readonly ProbeFacts None = new(null, 0, null, Full: false);
}
