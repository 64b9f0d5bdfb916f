using FlyMQ.Observability.Process;
using FlyMQ.Server.Options;

namespace FlyMQ.Observability.Otlp;

/// <summary>The attributes of the OpenTelemetry resource that names this broker. Every signal carries them.</summary>
internal static class BrokerResource
{
    public static IReadOnlyDictionary<string, string> Of(TracingOptions options, int nodeId)
    {
        var attributes = new Dictionary<string, string>(options.ResourceAttributes, StringComparer.Ordinal);
        attributes.TryAdd("service.version", ProductVersion.Text);
        attributes.TryAdd("service.instance.id", $"node-{nodeId}");
        // The key for the service's name was read before, and overrules this attribute.
        attributes["service.name"] = options.ServiceName;
        return attributes;
    }
}
