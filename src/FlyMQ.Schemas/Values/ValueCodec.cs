using FlyMQ.Records;
using FlyMQ.Schemas.Avro;
using FlyMQ.Schemas.Json;
using FlyMQ.Schemas.Protobuf;

namespace FlyMQ.Schemas.Values;

/// <summary>
/// Decodes, checks and encodes the keys or values of one schema. Safe to call from any thread, each with a
/// <see cref="ValueWork"/> of its own. A value that does not fit gives a <see cref="ValueException"/>.
/// </summary>
public abstract class ValueCodec
{
    /// <summary>The schema's values are strings.</summary>
    public virtual bool IsOfStrings => false;

    /// <summary>The schema's values are objects in JSON.</summary>
    public virtual bool IsOfObjects => false;

    /// <param name="patternOf">Builds a regular expression of JSON Schema. It gives null for one that it does not know.</param>
    public static ValueCodec Of(ParsedSchema schema, Func<string, ValuePattern?> patternOf) =>
        schema switch
        {
            AvroSchema avro => new AvroCodec(avro.Root),
            ProtobufSchema protobuf => new ProtoCodec(protobuf),
            _ => new JsonCodec((JsonSchema)schema, patternOf),
        };

    /// <returns>JSON, which is valid until the work's next value.</returns>
    public abstract ReadOnlySpan<byte> Decode(EncodedValue value, ValueWork work);

    /// <summary>Returns if the value is one of the schema.</summary>
    public abstract void Check(EncodedValue value, ValueWork work);

    /// <param name="message">The name of a message of Protobuf. Null for the first, and for the other formats.</param>
    /// <returns>The message indexes, which only Protobuf has, and the payload.</returns>
    public abstract (byte[] Indexes, byte[] Payload) Encode(ReadOnlyMemory<byte> json, string? message, ValueWork work);

    /// <summary>The name that serializers take as the subject of a record: a full name, or a title. Null if it has none.</summary>
    public abstract string? RecordNameOf(EncodedValue value);
}

/// <param name="Size">The most states that one character of a text takes.</param>
public sealed record ValuePattern(int Size, Func<string, bool> IsFoundIn);
