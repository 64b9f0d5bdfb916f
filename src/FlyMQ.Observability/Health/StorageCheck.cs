namespace FlyMQ.Observability.Health;

public sealed class StorageCheck(Problem? problem, long? latencyMs) : HealthCheck(problem)
{
    /// <summary>The duration of the probe's last flushed write to the data folder; null before the first.</summary>
    public long? LatencyMs => latencyMs;
}
