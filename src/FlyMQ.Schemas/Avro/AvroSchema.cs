namespace FlyMQ.Schemas.Avro;

/// <summary>A schema of Apache Avro 1.12.</summary>
public sealed class AvroSchema : ParsedSchema
{
    private readonly IReadOnlyDictionary<string, AvroType> _names;

    /// <param name="sources">The schema comes last, after all that it refers to.</param>
    public AvroSchema(IReadOnlyList<SchemaSource> sources, Budget budget)
    {
        var names = new Dictionary<string, AvroType>(StringComparer.Ordinal);
        foreach (var reference in sources.SkipLast(1))
        {
            new AvroParser(names, isReference: true, budget).Parse(reference.Text);
        }

        var parser = new AvroParser(names, isReference: false, budget);
        (Root, Flaw, _names) = (parser.Parse(sources[^1].Text), parser.Flaw, names);
    }

    public override SchemaFormat Format => SchemaFormat.Avro;

    public AvroType Root { get; }

    public override string Print(bool normalize) =>
        new AvroPrinter(_names, normalize ? AvroForm.Normal : AvroForm.Plain).Print(Root);

    public override string PrintMeaning() => new AvroPrinter(_names, AvroForm.Meaning).Print(Root);

    protected override void Compare(
        ParsedSchema writer,
        ComparisonOptions options,
        Incompatibilities found,
        Budget budget
    ) => new AvroResolution(found, budget).Check(Root, ((AvroSchema)writer).Root);
}
