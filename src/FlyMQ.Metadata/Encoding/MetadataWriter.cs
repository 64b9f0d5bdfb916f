using System.Buffers.Binary;
using System.Text;

namespace FlyMQ.Metadata.Encoding;

/// <summary>
/// Writes the encoding of the metadata log and its snapshots (docs/internals/metadata.md): integers as LEB128 varints (signed ones
/// zigzag), strings and lists with a length, and every structure with its length in front, so that a later release may append fields.
/// </summary>
public sealed class MetadataWriter
{
    private const int MaxVarintBytes = 10;

    private byte[] _buffer;

    private int _length;

    // A writer that only measures drops its bytes whenever its buffer is full.
    private bool _onlyMeasures;
    private long _dropped;

    public MetadataWriter(int capacity = 256) => _buffer = new byte[capacity];

    public ReadOnlyMemory<byte> Written => _buffer.AsMemory(0, _length);

    /// <summary>The capacity with which a writer does not grow while <paramref name="write"/> runs. A buffer that doubles takes up to three times its content.</summary>
    public static int CapacityFor<T>(T value, Action<MetadataWriter, T> write)
    {
        var measuring = new MetadataWriter { _onlyMeasures = true };
        write(measuring, value);
        return checked((int)(measuring._dropped + measuring._length + MaxVarintBytes));
    }

    public void Byte(byte value)
    {
        Reserve(1);
        _buffer[_length++] = value;
    }

    public void Bool(bool value) => Byte(value ? (byte)1 : (byte)0);

    public void UInt(ulong value)
    {
        Reserve(MaxVarintBytes);
        while (value >= 0x80)
        {
            _buffer[_length++] = (byte)(value | 0x80);
            value >>= 7;
        }

        _buffer[_length++] = (byte)value;
    }

    public void Int(long value) => UInt((ulong)((value << 1) ^ (value >> 63)));

    /// <summary>Eight bytes, little-endian.</summary>
    public void Double(double value)
    {
        Reserve(sizeof(double));
        BinaryPrimitives.WriteDoubleLittleEndian(_buffer.AsSpan(_length), value);
        _length += sizeof(double);
    }

    public void Uuid(Guid value)
    {
        Reserve(16);
        value.TryWriteBytes(_buffer.AsSpan(_length), bigEndian: true, out _);
        _length += 16;
    }

    /// <summary>UTF-8 with its length plus one in front; null is 0.</summary>
    public void Text(string? value)
    {
        if (value is null)
        {
            UInt(0);
            return;
        }

        var bytes = System.Text.Encoding.UTF8.GetByteCount(value);
        UInt((ulong)bytes + 1);
        Reserve(bytes);
        System.Text.Encoding.UTF8.GetBytes(value, _buffer.AsSpan(_length));
        _length += bytes;
    }

    public void Bytes(ReadOnlySpan<byte> values)
    {
        UInt((ulong)values.Length);
        Reserve(values.Length);
        values.CopyTo(_buffer.AsSpan(_length));
        _length += values.Length;
    }

    public void Ints(ReadOnlySpan<int> values)
    {
        UInt((ulong)values.Length);
        foreach (var value in values)
        {
            Int(value);
        }
    }

    /// <summary>A structure: a length of four bytes (little-endian), then everything that <paramref name="fields"/> writes.</summary>
    public void Struct<T>(T value, Action<MetadataWriter, T> fields)
    {
        Reserve(4);
        var start = _length;
        _length += 4;
        fields(this, value);
        if (!_onlyMeasures)
        {
            BinaryPrimitives.WriteInt32LittleEndian(_buffer.AsSpan(start), _length - start - 4);
        }
    }

    public void List<T>(IReadOnlyCollection<T> values, Action<MetadataWriter, T> fields)
    {
        UInt((ulong)values.Count);
        foreach (var value in values)
        {
            Struct(value, fields);
        }
    }

    public void Map(IReadOnlyCollection<KeyValuePair<string, string>> values) => List(values, static (w, pair) =>
    {
        w.Text(pair.Key);
        w.Text(pair.Value);
    });

    private void Reserve(int bytes)
    {
        if (_onlyMeasures && _buffer.Length - _length < bytes)
        {
            (_dropped, _length) = (_dropped + _length, 0);
        }

        if (_buffer.Length - _length < bytes)
        {
            Array.Resize(ref _buffer, Math.Max(_buffer.Length * 2, _length + bytes));
        }
    }
}
