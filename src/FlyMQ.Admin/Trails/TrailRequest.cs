using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Admin.Trails;

/// <summary>What a node asks of another node's trail. The answer is an <see cref="AuditPage"/>.</summary>
public sealed record TrailRequest(
    TrailRequestKind Kind,
    AuditQuery Query,
    int Limit = 0,
    long? Cursor = null,
    bool OldestFirst = true
)
{
    private const long None = long.MinValue;

    public byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write((byte)Kind);
        foreach (var text in (string?[])[Query.Type, Query.User, Query.Resource, Query.Result, Query.ClientIp])
        {
            writer.Write(text is not null);
            writer.Write(text ?? "");
        }

        writer.Write(Query.Start?.UtcTicks ?? None);
        writer.Write(Query.End?.UtcTicks ?? None);
        writer.Write(Limit);
        writer.Write(Cursor ?? None);
        writer.Write(OldestFirst);
        return bytes.ToArray();
    }

    public static TrailRequest Decode(byte[] bytes)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes));
        string? Text() => (reader.ReadBoolean(), reader.ReadString()) is (true, var text) ? text : null;
        long? Number() => reader.ReadInt64() is not None and var number ? number : null;
        DateTimeOffset? Time() => Number() is { } ticks ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;

        return new TrailRequest(
            (TrailRequestKind)reader.ReadByte(),
            new AuditQuery
            {
                Type = Text(),
                User = Text(),
                Resource = Text(),
                Result = Text(),
                ClientIp = Text(),
                Start = Time(),
                End = Time(),
            },
            reader.ReadInt32(),
            Number(),
            reader.ReadBoolean()
        );
    }
}

public enum TrailRequestKind : byte
{
    Page = 0,

    /// <summary>Begins the export of a connection. The answer has no events, so it comes at once.</summary>
    BeginExport = 1,

    /// <summary>The export's next events. The last answer has no cursor.</summary>
    ContinueExport = 2,
}
