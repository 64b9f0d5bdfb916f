using FlyMQ.Base.ProtobufWire;

namespace FlyMQ.Observability.Otlp;

/// <summary>Counts the spans or points of an export request, and splits a large request into several.</summary>
internal static class OtlpRequests
{
    /// <summary>Several vendors refuse requests of more than 1 MB, and so does nginx by default. The rest is for gRPC's frame and gzip's overhead.</summary>
    public const int MaxBytes = 999_000;

    /// <summary>The most bytes of a field's tag and length.</summary>
    private const int FieldHeadBytes = 6;

    /// <summary>Each part repeats the resources and scopes of its items. A single item that is too large stays whole.</summary>
    public static IReadOnlyList<ReadOnlyMemory<byte>> Split(ReadOnlyMemory<byte> request, OtlpSignal signal) =>
        request.Length <= MaxBytes ? [request] : Split(request.Span, signal.Levels, MaxBytes);

    public static int Count(ReadOnlySpan<byte> request, OtlpSignal signal) => Count(request, signal.Levels);

    private static int Count(ReadOnlySpan<byte> message, ReadOnlySpan<int[]> levels)
    {
        if (levels.IsEmpty)
        {
            return 1;
        }

        var count = 0;
        for (var fields = new ProtobufReader(message); fields.Next(); )
        {
            count += IsChild(fields, levels) ? Count(fields.Bytes, levels[1..]) : 0;
        }

        return count;
    }

    private static List<ReadOnlyMemory<byte>> Split(
        ReadOnlySpan<byte> message,
        ReadOnlySpan<int[]> levels,
        int maxBytes
    )
    {
        // The fields that every part repeats may take half of a request. Otherwise a client's push could grow a thousandfold.
        if (
            message.Length <= maxBytes
            || levels.IsEmpty
            || CommonFields(message, levels) is not { } common
            || maxBytes - common.Length < MaxBytes / 2
        )
        {
            return [message.ToArray()];
        }

        var parts = new List<ProtobufWriter>();
        for (var fields = new ProtobufReader(message); fields.Next(); )
        {
            if (!IsChild(fields, levels))
            {
                continue;
            }

            foreach (var child in Split(fields.Bytes, levels[1..], maxBytes - common.Length - FieldHeadBytes))
            {
                if (parts.Count == 0 || parts[^1].Length + FieldHeadBytes + child.Length > maxBytes)
                {
                    parts.Add(new());
                    parts[^1].Raw(common);
                }

                parts[^1].Bytes(fields.Field, child.Span);
            }
        }

        return [.. parts.Select(part => part.Written)];
    }

    /// <returns>The fields beside the children; null if the message is malformed.</returns>
    private static byte[]? CommonFields(ReadOnlySpan<byte> message, ReadOnlySpan<int[]> levels)
    {
        var common = new ProtobufWriter();
        var fields = new ProtobufReader(message);
        while (fields.Next())
        {
            if (!IsChild(fields, levels))
            {
                common.Raw(fields.Raw);
            }
        }

        return fields.IsMalformed ? null : common.Written.ToArray();
    }

    private static bool IsChild(ProtobufReader fields, ReadOnlySpan<int[]> levels) =>
        fields.Type == WireType.Length && levels[0].Contains(fields.Field);
}
