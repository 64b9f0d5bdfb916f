using FlyMQ.Admin.Contracts;

namespace FlyMQ.Cli.Records;

/// <summary>The records for one request in JSON, with their places in the input.</summary>
internal sealed class JsonRecords
{
    private const int RequestBytes = 512 << 10;

    /// <summary>About what the API's JSON has around a record or a header.</summary>
    private const int Overhead = 100;

    private List<(NewRecord Record, Place Place)> _records = [];
    private long _bytes;

    public bool HasRoomFor(in InputRecord record) => _records.Count == 0 || _bytes + SizeOf(record) <= RequestBytes;

    public void Add(in InputRecord record, Place place)
    {
        var (key, value) = (TextOf(record.Key), TextOf(record.Value));
        var headers =
            from header in record.Headers
            let name = RecordBytes.ToText(header.RawKey)
            let text = TextOf(header.Value)
            select new HeaderInfo(name.Text, text.Text, name.Encoding, text.Encoding);
        _records.Add(
            (
                new NewRecord(
                    key.Text,
                    value.Text,
                    [.. headers],
                    record.Partition,
                    record.Timestamp,
                    key.Encoding,
                    value.Encoding
                ),
                place
            )
        );
        _bytes += SizeOf(record);
    }

    /// <summary>Takes all records out.</summary>
    public List<(NewRecord Record, Place Place)> Take()
    {
        var taken = _records;
        (_records, _bytes) = ([], 0);
        return taken;
    }

    private static long SizeOf(in InputRecord record) =>
        Overhead
        + (record.Key?.Length ?? 0)
        + (record.Value?.Length ?? 0)
        + record.Headers.Sum(header => Overhead + header.RawKey!.Length + (header.Value?.Length ?? 0L));

    private static (string? Text, string? Encoding) TextOf(ReadOnlyMemory<byte>? bytes) =>
        bytes is { } some ? RecordBytes.ToText(some.Span) : default;
}
