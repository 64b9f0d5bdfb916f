using FlyMQ.Records;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Avro;

/// <summary>Avro's binary encoding. Confluent's serializers write a whole value of the type <c>bytes</c> without its length, also a decimal.</summary>
public sealed class AvroCodec(AvroType root) : ValueCodec
{
    private readonly bool _isBare = root.Kind == AvroKind.Bytes;

    public override bool IsOfStrings => root.Kind is AvroKind.String or AvroKind.Enum;

    public override bool IsOfObjects =>
        root.Kind == AvroKind.Union
            ? root.Branches.Values.All(branch => branch.Kind is AvroKind.Record or AvroKind.Map)
            : root.Kind is AvroKind.Record or AvroKind.Map;

    public override ReadOnlySpan<byte> Decode(EncodedValue value, ValueWork work)
    {
        Read(value.Payload, work, isMuted: false);
        return work.Output.Written;
    }

    public override void Check(EncodedValue value, ValueWork work) => Read(value.Payload, work, isMuted: true);

    public override (byte[] Indexes, byte[] Payload) Encode(ReadOnlyMemory<byte> json, string? message, ValueWork work)
    {
        work.Begin(json.Length);
        using var document = JsonInput.Parse(json, work);
        var writer = new ValueWriter(work);
        new AvroEncoder(writer, work, isDefault: false).Write(root, document.RootElement);
        var payload = writer.ToArray();
        return (
            [],
            _isBare && Varint.TryRead(payload, out _, out var bytesOfLength) ? payload[bytesOfLength..] : payload
        );
    }

    public override string? RecordNameOf(EncodedValue value) => root.Name?.Full;

    private void Read(ReadOnlySpan<byte> payload, ValueWork work, bool isMuted)
    {
        work.Begin(payload.Length);
        work.Output.Begin(isMuted);
        if (!_isBare)
        {
            new AvroDecoder(payload, work).ReadWhole(root);
        }
        else if (!isMuted && root.Logical is AvroDecimal number)
        {
            work.Output.Raw(number.Print(payload, work));
        }
        else
        {
            work.Output.Bytes(payload);
        }
    }
}
