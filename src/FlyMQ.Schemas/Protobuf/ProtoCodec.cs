using FlyMQ.Records;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>
/// Protobuf's binary encoding. Message indexes say which of the file's messages a value is: their count, and then the
/// place on each level, all as zigzag varints. A lone 0 means the first message.
/// </summary>
internal sealed class ProtoCodec(ProtobufSchema schema) : ValueCodec
{
    private readonly ProtoFile _file = schema.File;
    private readonly Dictionary<ProtoMessage, MessageShape> _shapes = MessageShape.AllOf(schema.Files);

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
        return (IndexesOf(type, work), writer.ToArray());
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
            return value.RestOfHeader.IsEmpty ? _file.Messages.FirstOrDefault() : Follow(value.RestOfHeader, out _);
        }

        if (Follow(payload, out var length) is { } named)
        {
            payload = payload[length..];
            return named;
        }

        // The serializer of KafkaJS writes no indexes. A field's tag is 8 or more, which would be four levels or more.
        return payload is [] or [>= 8, ..] ? _file.Messages.FirstOrDefault() : null;
    }

    private ProtoMessage? Follow(ReadOnlySpan<byte> indexes, out int length)
    {
        if (!Varint.TryRead(indexes, out var count, out length) || count <= 0)
        {
            return length > 0 && count == 0 ? _file.Messages.FirstOrDefault() : null;
        }

        ProtoContainer container = _file;
        for (; count > 0; count--)
        {
            if (
                !Varint.TryRead(indexes[length..], out var index, out var read)
                || index < 0
                || index >= container.Messages.Count
            )
            {
                return null;
            }

            length += read;
            container = container.Messages[(int)index];
        }

        return (ProtoMessage)container;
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
                    return container?.Messages.Find(message => message.Name == part);
                }) as ProtoMessage;
    }

    private byte[] IndexesOf(ProtoMessage message, ValueWork work)
    {
        var places = new Stack<int>();
        for (ProtoContainer inner = message; inner != _file; )
        {
            var outer = inner.Symbol.Parent!.Definition as ProtoContainer ?? _file;
            places.Push(outer.Messages.IndexOf((ProtoMessage)inner));
            inner = outer;
        }

        var writer = new ValueWriter(work);
        foreach (var number in places.Count == 1 && places.Peek() == 0 ? [0] : places.Prepend(places.Count))
        {
            writer.ZigZag(number);
        }

        return writer.ToArray();
    }
}
