using FlyMQ.Observability.Process;

namespace FlyMQ.Observability.Otlp;

/// <summary>The attributes of the OpenTelemetry resource that names this broker. Every signal carries them.</summary>
public static class BrokerResource
{
    /// <param name="options">The service's name and further attributes.</param>
    /// <param name="nodeId">The node's number, which other clusters have as well.</param>
    /// <param name="directoryId">The id of the data folder, which is unique and outlasts restarts.</param>
    public static IReadOnlyDictionary<string, string> Of(TracingOptions options, int nodeId, Guid directoryId)
    {
        var attributes = new Dictionary<string, string>(options.ResourceAttributes, StringComparer.Ordinal);
        attributes.TryAdd("service.version", ProductVersion.Text);
        attributes.TryAdd("service.instance.id", $"node-{nodeId}-{directoryId}");
        // The key for the service's name was read before, and overrules this attribute.
        attributes["service.name"] = options.ServiceName;
        return attributes;
    }
}
