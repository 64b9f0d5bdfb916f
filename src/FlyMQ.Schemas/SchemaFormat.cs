namespace FlyMQ.Schemas;

/// <summary>The language of a schema. The numbers are stored, and are never reused.</summary>
public enum SchemaFormat : byte
{
    Avro = 1,
    Json = 2,
    Protobuf = 3,
}

/// <summary>The formats as the REST API names them in <c>schemaType</c>.</summary>
public static class SchemaFormats
{
    public static IReadOnlyList<SchemaFormat> All { get; } =
    [SchemaFormat.Json, SchemaFormat.Protobuf, SchemaFormat.Avro];

    public static string NameOf(SchemaFormat format) =>
        format switch
        {
            SchemaFormat.Avro => "AVRO",
            SchemaFormat.Json => "JSON",
            SchemaFormat.Protobuf => "PROTOBUF",
            _ => throw new ArgumentOutOfRangeException(nameof(format), format, "No such format."),
        };

    /// <summary>Null for a name that is no format's.</summary>
    public static SchemaFormat? Parse(string name) =>
        All.Where(format => NameOf(format).Equals(name, StringComparison.OrdinalIgnoreCase))
            .Cast<SchemaFormat?>()
            .FirstOrDefault();
}
