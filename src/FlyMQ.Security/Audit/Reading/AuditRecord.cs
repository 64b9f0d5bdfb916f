using System.Runtime.InteropServices;
using System.Text.Json;

namespace FlyMQ.Security.Audit.Reading;

/// <summary>A line of the trail.</summary>
/// <param name="Line">The line as it was written, without its line break.</param>
/// <param name="Details">A JSON object, as a part of the line.</param>
public sealed record AuditRecord(
    ReadOnlyMemory<byte> Line, string Id, string Timestamp, string Type, string? User, string? ClientIp, string Resource, string Action, string Result, ReadOnlyMemory<byte> Details,
    int NodeId, long Seq, string Previous, string Hash)
{
    /// <summary>The memory that the line and the texts that clients choose take together.</summary>
    internal int Bytes => Line.Length + (sizeof(char) * (Resource.Length + (User?.Length ?? 0)));

    /// <summary>Reads a line. Its bytes are copied.</summary>
    /// <returns>Null when it is damaged. The verification names such lines.</returns>
    internal static AuditRecord? ReadOrNull(ReadOnlySpan<byte> line)
    {
        try
        {
            var copy = line.ToArray();
            using var json = JsonDocument.Parse(copy);
            var root = json.RootElement;
            string? Text(string name) => root.GetProperty(name).GetString();
            var details = JsonMarshal.GetRawUtf8Value(root.GetProperty("details"));
            _ = copy.AsSpan().Overlaps(details, out var detailsAt);
            return new AuditRecord(
                copy, Text("id")!, Text("timestamp")!, Text("type")!, Text("user"), Text("client_ip"), Text("resource")!, Text("action")!, Text("result")!,
                copy.AsMemory(detailsAt, details.Length), root.GetProperty("node_id").GetInt32(), root.GetProperty("seq").GetInt64(), Text("prev")!, Text("hash")!);
        }
        catch (Exception e) when (e is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            return null;
        }
    }
}
