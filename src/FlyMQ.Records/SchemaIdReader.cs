namespace FlyMQ.Records;

/// <summary>The parts of a record, in their order. The last two are repeated.</summary>
public enum RecordPart
{
    Key,
    Value,
    HeaderName,
    HeaderValue,
}

/// <summary>
/// Finds the same ids as <see cref="EncodedValue.Of"/>, but needs only the first bytes of each part of a record. So a
/// <see cref="RecordWalker"/> can feed it, and no batch is decompressed twice. Used by one thread.
/// </summary>
public sealed class SchemaIdReader
{
    /// <summary>One more than a guid's header has as its name or its value, so that a longer name differs.</summary>
    public const int HeadBytes = SchemaId.GuidBytes + 1;

    private SchemaId _key,
        _value;

    // The part whose id the current header has; null for another header.
    private RecordPart? _named;

    public ref readonly SchemaId Key => ref _key;

    public ref readonly SchemaId Value => ref _value;

    /// <param name="head">At least <see cref="HeadBytes"/> of the part, or all of it.</param>
    public void Add(RecordPart part, ReadOnlySpan<byte> head, bool isNull)
    {
        if (part == RecordPart.HeaderName)
        {
            _named =
                head.SequenceEqual(SchemaId.HeaderName(isKey: true)) ? RecordPart.Key
                : head.SequenceEqual(SchemaId.HeaderName(isKey: false)) ? RecordPart.Value
                : null;
        }
        else if (part != RecordPart.HeaderValue)
        {
            IdOf(part) = isNull ? default : SchemaId.OfPrefix(head);
        }
        else if (!isNull && _named is { } named && IdOf(named).Kind != SchemaIdKind.OfNull)
        {
            IdOf(named) = SchemaId.OfHeader(head);
        }
    }

    /// <summary>Reads a whole record that is known to be well-formed.</summary>
    /// <param name="keyLength">−1 for null, as is <paramref name="valueLength"/>.</param>
    public void Add(ReadOnlySpan<byte> bytes, int keyEnd, int keyLength, int valueEnd, int valueLength)
    {
        _key = keyLength < 0 ? default : SchemaId.OfPrefix(bytes.Slice(keyEnd - keyLength, keyLength));
        _value = valueLength < 0 ? default : SchemaId.OfPrefix(bytes.Slice(valueEnd - valueLength, valueLength));
        if (bytes[valueEnd] != 0)
        {
            AddHeaders(bytes[valueEnd..]);
        }
    }

    private void AddHeaders(ReadOnlySpan<byte> bytes)
    {
        var position = 0;
        var count = RecordReader.ReadInt(bytes, ref position);
        foreach (var header in new RecordHeaderReader(bytes[position..], count))
        {
            Add(RecordPart.HeaderName, header.Key, isNull: false);
            Add(RecordPart.HeaderValue, header.Value, header.IsValueNull);
        }
    }

    private ref SchemaId IdOf(RecordPart part) => ref part == RecordPart.Key ? ref _key : ref _value;
}
