using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>Some of the events that a query matches.</summary>
/// <param name="Records">The events in the order that was asked for.</param>
/// <param name="Next">The cursor for the next page; null when there are no more.</param>
public sealed record AuditPage(IReadOnlyList<AuditRecord> Records, long? Next)
{
    private const string EventsName = "events", NextName = "next", NodesName = "nodes", MissingName = "missing_nodes";

    /// <summary>The nodes of a cluster whose trails were asked for; none for the page of a single trail.</summary>
    public IReadOnlyList<int> Nodes { get; init; } = [];

    /// <summary>Those of them that did not answer.</summary>
    public IReadOnlyList<int> MissingNodes { get; init; } = [];

    /// <summary>Writes the page as the admin API shows it: <c>{"events":[…],"next":123}</c>.</summary>
    public void Write(Stream output)
    {
        output.Write(Encoding.ASCII.GetBytes($"{{\"{EventsName}\":"));
        AuditExport.Write(Records, AuditFormat.Json, output);
        var nodes = Nodes.Count == 0 ? "" : $",\"{NodesName}\":[{string.Join(',', Nodes)}],\"{MissingName}\":[{string.Join(',', MissingNodes)}]";
        output.Write(Encoding.ASCII.GetBytes($",\"{NextName}\":{Next?.ToString(CultureInfo.InvariantCulture) ?? "null"}{nodes}}}\n"));
    }

    /// <summary>Reads what <see cref="Write"/> has written.</summary>
    /// <exception cref="InvalidDataException">It is something else.</exception>
    public static AuditPage Read(ReadOnlyMemory<byte> json)
    {
        try
        {
            using var document = JsonDocument.Parse(json);
            var next = document.RootElement.GetProperty(NextName);
            return new AuditPage(
                [.. document.RootElement.GetProperty(EventsName).EnumerateArray().Select(e => AuditRecord.ReadOrNull(JsonMarshal.GetRawUtf8Value(e)) ?? throw new FormatException("An event lacks a field."))],
                next.ValueKind == JsonValueKind.Null ? null : next.GetInt64())
            {
                Nodes = NodesIn(document.RootElement, NodesName), MissingNodes = NodesIn(document.RootElement, MissingName),
            };
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new InvalidDataException("This is no page of audit events.", e);
        }
    }

    private static int[] NodesIn(JsonElement page, string name) => page.TryGetProperty(name, out var nodes) ? [.. nodes.EnumerateArray().Select(node => node.GetInt32())] : [];
}
