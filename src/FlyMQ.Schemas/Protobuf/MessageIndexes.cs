using FlyMQ.Base.ProtobufWire;
using FlyMQ.Records;
using FlyMQ.Schemas.Values;

namespace FlyMQ.Schemas.Protobuf;

/// <summary>
/// Message indexes say which of a file's messages a value is: their count, and then the place on each level, all as
/// zigzag varints. A lone 0 means the first message. Serializers disagree on whether the entries of maps have a place.
/// </summary>
internal sealed class MessageIndexes(ProtoFile file, Dictionary<ProtoMessage, MessageShape> shapes)
{
    // The nested messages of each message with a map, for each way of counting.
    private readonly Dictionary<ProtoContainer, List<ProtoMessage>[]> _places = file
        .AllMessages.Where(message => message.Messages.Exists(inner => inner.IsEntry))
        .ToDictionary(
            ProtoContainer (message) => message,
            message =>
                new[]
                {
                    message.Messages.FindAll(inner => !inner.IsImplied),
                    message.Messages,
                    message.Messages.FindAll(inner => !inner.IsEntry),
                }
        );

    private enum Counting
    {
        /// <summary>The <c>message</c> blocks of the text, as Java's deserializer does.</summary>
        Blocks,
        WithEntries,
        WithoutEntries,
    }

    public byte[] Of(ProtoMessage message, ValueWork work)
    {
        var places = new Stack<int>();
        for (ProtoContainer inner = message; inner != file; )
        {
            var outer = inner.Symbol.Parent!.Definition as ProtoContainer ?? file;
            places.Push(PlacesIn(outer, Counting.Blocks).IndexOf((ProtoMessage)inner));
            inner = outer;
        }

        var writer = new ValueWriter(work);
        foreach (var number in places.Count == 1 && places.Peek() == 0 ? [0] : places.Prepend(places.Count))
        {
            writer.ZigZag(number);
        }

        return writer.ToArray();
    }

    /// <summary>The message among the blocks of the text, unless only another counting gives one that has the value's fields.</summary>
    /// <param name="payload">The value, which may begin with the indexes. Those are taken off if they name a message.</param>
    /// <param name="header">The indexes; empty if they stand before the value.</param>
    /// <returns>Null if the file has no such message.</returns>
    public ProtoMessage? Find(ReadOnlySpan<byte> header, ref ReadOnlySpan<byte> payload)
    {
        var whole = payload;
        ProtoMessage? found = null;
        for (var counting = Counting.Blocks; counting <= Counting.WithoutEntries; counting++)
        {
            if (
                Follow(header.IsEmpty ? whole : header, counting, out var length) is { IsEntry: false } named
                && named != found
            )
            {
                payload = header.IsEmpty ? whole[length..] : whole;
                found = found is null || (!HasFieldsOf(found, payload) && HasFieldsOf(named, payload)) ? named : found;
            }
        }

        return found;
    }

    private List<ProtoMessage> PlacesIn(ProtoContainer container, Counting counting) =>
        _places.TryGetValue(container, out var places) ? places[(int)counting] : container.Messages;

    private ProtoMessage? Follow(ReadOnlySpan<byte> indexes, Counting counting, out int length)
    {
        if (!Varint.TryRead(indexes, out var count, out length) || count <= 0)
        {
            return length > 0 && count == 0 ? file.Messages.FirstOrDefault() : null;
        }

        ProtoContainer container = file;
        for (; count > 0; count--)
        {
            var places = PlacesIn(container, counting);
            if (!Varint.TryRead(indexes[length..], out var index, out var read) || index < 0 || index >= places.Count)
            {
                return null;
            }

            length += read;
            container = places[(int)index];
        }

        return (ProtoMessage)container;
    }

    /// <summary>Looks at the numbers and wire types of the outermost fields, up to the first group.</summary>
    private bool HasFieldsOf(ProtoMessage message, ReadOnlySpan<byte> payload)
    {
        var shape = shapes[message];
        var reader = new ProtobufReader(payload);
        while (reader.Next())
        {
            if (!Has(reader.Field, reader.Type))
            {
                return false;
            }
        }

        // The tag of a group, or of a field that is cut, still counts.
        return reader.Fault != WireFault.Tag && (reader.Field == 0 || Has(reader.Field, reader.Type));

        bool Has(int number, WireType type) =>
            shape.IndexOf(number) is var place and >= 0 && shape.Fields[place].Accepts(type);
    }
}
