namespace FlyMQ.Records;

/// <summary>A key or a value, taken apart into its schema's id and the rest.</summary>
public readonly ref struct EncodedValue
{
    public SchemaId Id { get; init; }

    /// <summary>Without a header it begins with Protobuf's message indexes.</summary>
    public required ReadOnlySpan<byte> Payload { get; init; }

    /// <summary>A header has the schema's id.</summary>
    public bool HasHeader { get; init; }

    /// <summary>What follows the id in that header: Protobuf's message indexes.</summary>
    public ReadOnlySpan<byte> RestOfHeader { get; init; }

    public static EncodedValue Of(in Record record, bool isKey)
    {
        if (isKey ? record.IsKeyNull : record.IsValueNull)
        {
            return default;
        }

        var bytes = isKey ? record.Key : record.Value;
        var id = SchemaId.OfPrefix(bytes);
        var value = new EncodedValue { Id = id, Payload = id.IsNamed ? bytes[SchemaId.NumberBytes..] : bytes };
        foreach (var header in record.Headers)
        {
            if (!header.IsValueNull && header.Key.SequenceEqual(SchemaId.HeaderName(isKey)))
            {
                id = SchemaId.OfHeader(header.Value);
                var length = id.Kind == SchemaIdKind.Guid ? SchemaId.GuidBytes : SchemaId.NumberBytes;
                value = new EncodedValue
                {
                    Id = id,
                    Payload = bytes,
                    HasHeader = true,
                    RestOfHeader = id.IsNamed ? header.Value[length..] : [],
                };
            }
        }

        return value;
    }
}
