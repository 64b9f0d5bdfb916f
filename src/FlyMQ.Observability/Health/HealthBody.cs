using System.Text.Json.Serialization;

namespace FlyMQ.Observability.Health;

/// <summary>The guide's JSON; its fields come first and under its names.</summary>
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
