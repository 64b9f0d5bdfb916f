using System.Globalization;
using FlyMQ.Broker.Requests;
using FlyMQ.Metadata;

namespace FlyMQ.Broker.ClientMetrics;

/// <summary>The identity of a client that pushes metrics, as of its first request.</summary>
/// <param name="InstanceId">One life of one client (KIP-714).</param>
/// <param name="ClientId">The client id of its requests; null when they have none.</param>
public sealed record ClientIdentity(Guid InstanceId, string? ClientId, string SoftwareName, string SoftwareVersion, string SourceAddress, int SourcePort)
{
    /// <summary>As clients and tools show it.</summary>
    public string InstanceIdText { get; } = KafkaUuid.ToText(InstanceId);

    internal static ClientIdentity Of(Guid instanceId, RequestContext context) => new(
        instanceId,
        context.ClientId is null ? null : LabelText.Bounded(context.ClientId),
        LabelText.Bounded(context.Client.SoftwareName),
        LabelText.Bounded(context.Client.SoftwareVersion),
        context.Client.Host[1..],
        context.Client.Remote.Port);

    /// <summary>The value of a client's property. Subscriptions and the resource's attributes use the same names for it.</summary>
    internal string? Attribute(string selector) => selector switch
    {
        "client_instance_id" => InstanceIdText,
        "client_id" => ClientId,
        "client_software_name" => SoftwareName,
        "client_software_version" => SoftwareVersion,
        "client_source_address" => SourceAddress,
        "client_source_port" => SourcePort.ToString(CultureInfo.InvariantCulture),
        _ => null,
    };
}
