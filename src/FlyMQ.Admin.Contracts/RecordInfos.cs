using FlyMQ.Records;

namespace FlyMQ.Admin.Contracts;

/// <summary>Gives the records of batches the form that they have in JSON.</summary>
public static class RecordInfos
{
    /// <param name="maxValueBytes">A longer value is cut.</param>
    public static RecordInfo Of(int partition, in Record record, int maxValueBytes = int.MaxValue)
    {
        List<HeaderInfo> headers = [];
        foreach (var header in record.Headers)
        {
            var (name, text) = (RecordBytes.ToText(header.Key), TextOf(header.Value, header.IsValueNull));
            headers.Add(new HeaderInfo(name.Text, text.Text, name.Encoding, text.Encoding));
        }

        var length = CutLength(record.Value, maxValueBytes);
        var (key, value) = (TextOf(record.Key, record.IsKeyNull), TextOf(record.Value[..length], record.IsValueNull));
        return new RecordInfo(
            partition,
            record.Offset.Value,
            record.TimestampMs,
            key.Text,
            value.Text,
            headers,
            record.Value.Length,
            key.Encoding,
            value.Encoding,
            length < record.Value.Length
        );
    }

    /// <summary>The length of a value that is cut. A cut within a character would turn text into base64.</summary>
    public static int CutLength(ReadOnlySpan<byte> value, int maxBytes)
    {
        var length = Math.Min(value.Length, maxBytes);
        for (var back = 0; back < 3 && length > 0 && length < value.Length && (value[length] & 0xC0) == 0x80; back++)
        {
            length--;
        }

        return length;
    }

    private static (string? Text, string? Encoding) TextOf(ReadOnlySpan<byte> bytes, bool isNull) =>
        isNull ? default : RecordBytes.ToText(bytes);
}
