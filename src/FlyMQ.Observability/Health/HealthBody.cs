using System.Text.Json.Serialization;

namespace FlyMQ.Observability.Health;

/// <summary>The answer of <c>/health</c>. The names and the order of its fields are fixed (docs/monitoring.md).</summary>
public sealed record HealthBody(string Status, HealthChecks Checks, string Uptime, string Version)
{
    public const string Healthy = "healthy", Degraded = "degraded", Unhealthy = "unhealthy";

    [JsonIgnore]
    public bool IsHealthy => Status != Unhealthy;

    public static string StatusOf(Problem? problem) => problem switch
    {
        null => Healthy,
        { Severe: true } => Unhealthy,
        _ => Degraded,
    };
}
