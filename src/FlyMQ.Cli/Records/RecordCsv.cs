using System.Globalization;
using System.Text;
using FlyMQ.Admin.Contracts;
using FlyMQ.Base.Text;
using FlyMQ.Cli.Output;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Records;

/// <summary>Records as rows of CSV, in both directions. The columns of encodings keep what a cell cannot.</summary>
internal static class RecordCsv
{
    /// <summary>The encoding of a value that is missing. An empty cell is no key, but an empty value.</summary>
    private const string Null = "null";

    public static string[] Columns { get; } =
    ["partition", "offset", "time", "key", "key_encoding", "value", "value_encoding", "headers"];

    public static Cell[] RowOf(RecordInfo record)
    {
        var key = CellOf(record.Key, record.Key == "" ? "utf8" : record.KeyEncoding);
        var value = CellOf(record.Value, record.Value is null ? Null : record.ValueEncoding);
        // JSON has an escape for the semicolon, so the headers need no apostrophe.
        var headers = Encoding
            .UTF8.GetString(Json.ToBytes(Json.ArrayOf(record.Headers)).Span)
            .Replace(";", @"\u003B", StringComparison.Ordinal);
        return
        [
            record.Partition,
            record.Offset,
            Cell.Time(record.Timestamp),
            key.Text,
            key.Encoding,
            value.Text,
            value.Encoding,
            headers,
        ];
    }

    /// <param name="cellOf">Gives the cell of a column; null if that is empty or missing.</param>
    /// <exception cref="FormatException">A cell cannot be read.</exception>
    public static InputRecord RecordOf(Func<string, string?> cellOf)
    {
        var (keyEncoding, valueEncoding) = (cellOf("key_encoding"), cellOf("value_encoding"));
        var value = valueEncoding == Null ? null : RecordViews.Read(cellOf("value") ?? "", valueEncoding);
        try
        {
            return new InputRecord(
                RecordBytes.MemoryOf(RecordViews.Read(cellOf("key") ?? (keyEncoding is null ? null : ""), keyEncoding)),
                RecordBytes.MemoryOf(value),
                cellOf("headers") is { } headers
                    ? JsonRecord.HeadersOf(System.Text.Json.JsonElement.Parse(headers))
                    : [],
                RecordFields.PartitionOf(cellOf("partition")),
                cellOf("offset") is null ? RecordFields.TimestampOf(cellOf("time")) : ConsumedTimeOf(cellOf("time"))
            );
        }
        catch (Exception error) when (error is System.Text.Json.JsonException or InvalidOperationException)
        {
            throw new FormatException("""Write the headers as JSON, like {"source": "shop"}.""", error);
        }
    }

    // consume writes a bare number only for a timestamp that is no time in the years 1970 to 9999.
    private static long? ConsumedTimeOf(string? text) =>
        long.TryParse(text, CultureInfo.InvariantCulture, out var ms)
        && (ms < 0 || ms > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
            ? ms
            : RecordFields.TimestampOf(text);

    // A reader takes away the apostrophe before a formula. A text that has one there of its own would lose it.
    private static (string? Text, string? Encoding) CellOf(string? text, string? encoding) =>
        text is not null
        && encoding is null
        && (AuditExport.WithoutApostrophes(text) != text || TextStream.Refuses(text))
            ? (Convert.ToBase64String(Encoding.UTF8.GetBytes(text)), RecordBytes.Base64)
            : (text, encoding);
}
