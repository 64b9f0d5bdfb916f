namespace FlyMQ.Observability.Health;

public sealed class CanaryCheck(Problem? problem, long? latencyMs) : HealthCheck(problem)
{
    /// <summary>The duration of the canary's last round that succeeded; null before the first, and when it is turned off.</summary>
    public long? LatencyMs => latencyMs;
}
