namespace FlyMQ.Schemas;

/// <summary>The text of a schema, with the schemas that it refers to. Two references to one schema share its object.</summary>
public sealed class SchemaSource(SchemaFormat format, string text, IReadOnlyList<SourceReference>? references = null)
{
    public SchemaFormat Format => format;

    public string Text => text;

    public IReadOnlyList<SourceReference> References { get; } = references ?? [];
}

/// <param name="Name">What the referring text calls it: a type of Avro, a URI of JSON Schema, or an import of Protobuf.</param>
public readonly record struct SourceReference(string Name, SchemaSource Source);
