using FlyMQ.Records;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>Protobuf's binary encoding, after the <see cref="MessageIndexes"/>.</summary>
public sealed class ProtoCodec : ValueCodec
{
    private readonly ProtoFile _file;
    private readonly Dictionary<ProtoMessage, MessageShape> _shapes;
    private readonly MessageIndexes _indexes;

    public ProtoCodec(ProtobufSchema schema)
    {
        (_file, _shapes) = (schema.File, MessageShape.AllOf(schema.Files));
        _indexes = new(_file, _shapes);
    }

    public override bool IsOfObjects => true;

    public override ReadOnlySpan<byte> Decode(EncodedValue value, ValueWork work)
    {
        Read(value, work, isMuted: false);
        return work.Output.Written;
    }

    public override void Check(EncodedValue value, ValueWork work) => Read(value, work, isMuted: true);

    public override (byte[] Indexes, byte[] Payload) Encode(ReadOnlyMemory<byte> json, string? message, ValueWork work)
    {
        work.Begin(json.Length);
        var type = MessageNamed(message, work)
            ?? throw work.Refusal(
                $"the schema has no message{(message is null ? "" : $" {SchemaException.Quote(message)}")}"
            );
        using var document = JsonInput.Parse(json, work);
        var writer = new ValueWriter(work);
        new ProtoEncoder(writer, work).WriteMessage(_shapes[type], document.RootElement);
        return (_indexes.Of(type, work), writer.ToArray());
    }

    public override string? RecordNameOf(EncodedValue value) => MessageOf(value, out _)?.Symbol.FullName;

    private void Read(EncodedValue value, ValueWork work, bool isMuted)
    {
        work.Begin(value.Payload.Length);
        work.Output.Begin(isMuted);
        work.Fields.Clear();
        var type = MessageOf(value, out var payload) ?? throw work.Refusal("the schema lacks its message");
        new ProtoDecoder(work).ReadMessage(_shapes[type], payload);
    }

    /// <summary>Null if the schema has no such message.</summary>
    private ProtoMessage? MessageOf(EncodedValue value, out ReadOnlySpan<byte> payload)
    {
        payload = value.Payload;
        if (value.HasHeader)
        {
            return value.RestOfHeader.IsEmpty
                ? _file.Messages.FirstOrDefault()
                : _indexes.Find(value.RestOfHeader, ref payload);
        }

        // The serializer of KafkaJS writes no indexes. A field's tag is 8 or more, which would be four levels or more.
        return _indexes.Find(header: [], ref payload)
            ?? (payload is [] or [>= 8, ..] ? _file.Messages.FirstOrDefault() : null);
    }

    /// <param name="name">With the file's package, or without it.</param>
    private ProtoMessage? MessageNamed(string? name, ValueWork work)
    {
        if (name is null)
        {
            return _file.Messages.FirstOrDefault();
        }

        return Below(
            name.StartsWith($"{_file.Package}.", StringComparison.Ordinal) ? name[(_file.Package.Length + 1)..] : name
        ) ?? Below(name);

        ProtoMessage? Below(string path) =>
            path.Split('.')
                .Aggregate((ProtoContainer?)_file, (container, part) =>
                {
                    work.Spend(container?.Messages.Count / 8 ?? 0);
                    return container?.Messages.Find(message => message.Name == part && !message.IsEntry);
                }) as ProtoMessage;
    }
}
