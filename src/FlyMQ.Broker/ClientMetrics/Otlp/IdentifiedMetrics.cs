using System.Globalization;
using FlyMQ.Base.ProtobufWire;
using FlyMQ.Broker.Requests;

namespace FlyMQ.Broker.ClientMetrics.Otlp;

/// <summary>
/// Copies a client's <c>MetricsData</c> and adds the client's identity to the attributes of each resource, under the names of KIP-714. The client's own attributes
/// of these names are left out; everything else stays as it was.
/// </summary>
internal static class IdentifiedMetrics
{
    /// <param name="data">The metrics that <see cref="MetricsDataReader"/> has read.</param>
    /// <param name="client">The client that sent them.</param>
    /// <param name="brokerId">The broker that forwards them.</param>
    /// <param name="maxBytes">The most that may come of it.</param>
    /// <returns>Null when more would.</returns>
    public static byte[]? Write(ReadOnlySpan<byte> data, ClientIdentity client, int brokerId, int maxBytes)
    {
        var (names, attributes) = AttributesOf(client, brokerId);
        var output = new ProtobufWriter(data.Length + attributes.Length);
        var reader = new ProtobufReader(data);
        while (reader.Next())
        {
            if (!reader.IsBytes(1))
            {
                output.Raw(reader.Raw);
                continue;
            }

            var resourceMetrics = output.Open(1);
            WriteResource(reader.Bytes, names, attributes, output);
            CopyOthers(reader.Bytes, output);
            output.Close(resourceMetrics);
            if (output.Length > maxBytes)
            {
                return null;
            }
        }

        return output.Written.ToArray();
    }

    /// <summary>The resource: what the client says and is not ours to say, then ours.</summary>
    private static void WriteResource(ReadOnlySpan<byte> resourceMetrics, HashSet<string> names, ReadOnlySpan<byte> attributes, ProtobufWriter output)
    {
        var resource = output.Open(1);
        var fields = new ProtobufReader(resourceMetrics);
        while (fields.Next())
        {
            if (!fields.IsBytes(1))
            {
                continue;
            }

            var inner = new ProtobufReader(fields.Bytes);
            while (inner.Next())
            {
                if (!inner.IsBytes(1) || !names.Contains(NameOf(inner.Bytes)))
                {
                    output.Raw(inner.Raw);
                }
            }
        }

        output.Raw(attributes);
        output.Close(resource);
    }

    private static void CopyOthers(ReadOnlySpan<byte> resourceMetrics, ProtobufWriter output)
    {
        var fields = new ProtobufReader(resourceMetrics);
        while (fields.Next())
        {
            if (!fields.IsBytes(1))
            {
                output.Raw(fields.Raw);
            }
        }
    }

    private static string NameOf(ReadOnlySpan<byte> attribute)
    {
        var name = "";
        var fields = new ProtobufReader(attribute);
        while (fields.Next())
        {
            name = fields.IsBytes(1) ? LabelText.Bounded(fields.Bytes) : name;
        }

        return name;
    }

    private static (HashSet<string> Names, byte[] Attributes) AttributesOf(ClientIdentity client, int brokerId)
    {
        (string Name, string Value)[] pairs =
        [
            ("client_instance_id", client.InstanceIdText),
            ("client_id", client.ClientId ?? ""),
            ("client_software_name", client.SoftwareName),
            ("client_software_version", client.SoftwareVersion),
            ("client_source_address", client.SourceAddress),
            ("client_source_port", client.SourcePort.ToString(CultureInfo.InvariantCulture)),
            ("broker_id", brokerId.ToString(CultureInfo.InvariantCulture)),
        ];
        var output = new ProtobufWriter();
        foreach (var (name, text) in pairs)
        {
            var pair = output.Open(1);
            output.Text(1, name);
            var value = output.Open(2);
            output.Text(1, text);
            output.Close(value);
            output.Close(pair);
        }

        return (pairs.Select(p => p.Name).ToHashSet(StringComparer.Ordinal), output.Written.ToArray());
    }
}
