using FlyMQ.Schemas.Avro;
using FlyMQ.Schemas.Json;
using FlyMQ.Schemas.Protobuf;

namespace FlyMQ.Schemas;

/// <summary>A valid schema of any format, with its references resolved. Used by one thread.</summary>
public abstract class ParsedSchema
{
    public abstract SchemaFormat Format { get; }

    /// <summary>
    /// A fault that other registries let pass, such as a hyphen in an Avro name; null if there is none. Such a schema
    /// can be imported and used, but not newly registered.
    /// </summary>
    public string? Flaw { get; protected init; }

    /// <exception cref="SchemaException">The schema is not valid, or is past a limit.</exception>
    public static ParsedSchema Parse(SchemaSource source)
    {
        var sources = SchemaLimits.Check(source);
        if (string.IsNullOrWhiteSpace(source.Text))
        {
            throw new SchemaException("The schema is empty.");
        }

        return source.Format switch
        {
            SchemaFormat.Avro => new AvroSchema(sources, Budget.ToParse()),
            SchemaFormat.Json => new JsonSchema(sources, Budget.ToParse()),
            SchemaFormat.Protobuf => new ProtobufSchema(sources, Budget.ToParse()),
            _ => throw new SchemaException($"The format {source.Format} is not known."),
        };
    }

    /// <summary>
    /// The text that the registry stores. Two schemas with the same text have one id, so a change of what is printed
    /// gives a stored schema a second id in the next subject that takes it.
    /// </summary>
    /// <param name="normalize">Also sorts what has no order.</param>
    /// <exception cref="SchemaException">The text would be too long.</exception>
    public abstract string Print(bool normalize);

    /// <summary>A text that all spellings of the schema share. It is never stored, so a release may change it.</summary>
    /// <exception cref="SchemaException">The text would be too long.</exception>
    public abstract string PrintMeaning();

    /// <summary>The reasons why this schema cannot read what another one has written; empty if it can.</summary>
    /// <exception cref="SchemaException">The comparison is past its budget.</exception>
    public IReadOnlyList<Incompatibility> ProblemsReading(ParsedSchema writer, ComparisonOptions options)
    {
        var found = new Incompatibilities();
        if (writer.Format == Format)
        {
            Compare(writer, options, found, Budget.ToCompare());
        }
        else
        {
            found.Add(
                "SCHEMA_TYPE_CHANGED",
                SchemaPath.Root,
                $"the reader is {SchemaFormats.NameOf(Format)}, and the writer {SchemaFormats.NameOf(writer.Format)}"
            );
        }

        return found.All;
    }

    /// <param name="writer">Has the same format.</param>
    protected abstract void Compare(
        ParsedSchema writer,
        ComparisonOptions options,
        Incompatibilities found,
        Budget budget
    );
}

/// <param name="Matches">Whether a regular expression (first) is found in a name (second); null if that cannot be told.</param>
/// <param name="IsLenient">A JSON Schema may gain and lose optional properties, whether its objects are open or closed.</param>
public sealed record ComparisonOptions(Func<string, string, bool?> Matches, bool IsLenient = false);
