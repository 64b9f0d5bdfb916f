namespace FlyMQ.Observability.Health;

public sealed class LogsCheck(Problem? problem, int fenced) : HealthCheck(problem)
{
    /// <summary>Partition logs that take no more writes.</summary>
    public int Fenced => fenced;
}
