using System.Buffers;
using System.Text;
using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Terminals;
using FlyMQ.Records;

namespace FlyMQ.Cli.Records;

/// <summary>Writes the records of <c>consume</c>.</summary>
/// <param name="keyView">One of <see cref="RecordViews.Names"/>, as is <paramref name="valueView"/>.</param>
/// <param name="progress">Is erased before a record is shown.</param>
internal sealed class RecordOutput(
    Terminal terminal,
    string format,
    string keyView,
    string valueView,
    ProgressLine progress
) : IDisposable
{
    public const string ValueFormat = "value";

    /// <summary>Marks a cell that is decoded, so that <c>produce</c> does not take it for the record's bytes.</summary>
    private const string JsonEncoding = "decoded";

    /// <summary>A table aligns the columns of so many rows, or of so many characters.</summary>
    private const int TableRows = 10_000,
        TableChars = 4 << 20;

    private readonly bool _writesBytes =
        format == ValueFormat && valueView == RecordViews.Text && !terminal.IsOutputTerminal;
    private readonly ArrayBufferWriter<byte> _line = new();
    private readonly Utf8JsonWriter _json = new(Stream.Null, Json.Options);
    private readonly List<Cell[]> _rows = [];
    private long _rowChars;
    private bool _hasHeaders;

    public long Count { get; private set; }

    public DecodingNotes Notes { get; } = new(terminal);

    public void Write(int partition, in Record record)
    {
        if (_writesBytes)
        {
            WriteBytes(record.Value);
            Count++;
        }
        else
        {
            Write(RecordInfos.Of(partition, record));
        }
    }

    public void Write(RecordInfo record)
    {
        Count++;
        progress.Clear();
        Notes.Add(record);
        record = Viewed(format == Answer.JsonFormat ? record : Decoded(record));
        if (format == ValueFormat && record.ValueJson is { } decoded)
        {
            Json.WriteLine(terminal, Encoding.UTF8.GetBytes(decoded));
        }
        else if (_writesBytes && record.ValueError is null)
        {
            WriteBytes(RecordBytes.FromText(record.Value, record.ValueEncoding));
        }
        else if (format == ValueFormat)
        {
            terminal.WriteLine(Shown(record.Value, record.ValueEncoding, valueView) ?? "");
        }
        else if (format == Answer.JsonFormat)
        {
            _line.ResetWrittenCount();
            _json.Reset(_line);
            WriteJson(record);
            Json.WriteLine(terminal, _line.WrittenSpan);
        }
        else
        {
            _rows.Add(format == Answer.CsvFormat ? RecordCsv.RowOf(record) : RowOf(record));
            if ((_rowChars += _rows[^1].Sum(cell => (long)cell.Text.Length)) >= TableChars || _rows.Count == TableRows)
            {
                Flush();
            }
        }
    }

    public void Flush()
    {
        if (format == Answer.CsvFormat)
        {
            new Grid(RecordCsv.Columns, _rows).WriteCsv(terminal, withHeaders: !_hasHeaders);
            _hasHeaders = true;
        }
        else if (_rows.Count > 0)
        {
            var grid = new Grid(["partition", "offset", "time", "key", "headers", "value"], _rows);
            new Report().Table(grid, withHeaders: !_hasHeaders).WriteTo(terminal);
            _hasHeaders = true;
        }

        _rows.Clear();
        _rowChars = 0;
        terminal.Output.Flush();
    }

    public void Dispose() => _json.Dispose();

    /// <summary>A text names its encoding, unless that is the one which the user has asked for.</summary>
    private static string? Shown(string? text, string? encoding, string view = RecordViews.Text) =>
        encoding is null or JsonEncoding || encoding.StartsWith(view, StringComparison.Ordinal)
            ? text
            : $"{encoding}:{text}";

    private static (string? Text, string? Encoding) Viewed(string? text, string? encoding, string view) =>
        text is null || view == RecordViews.Text
            ? (text, encoding)
            : RecordViews.Show(RecordBytes.FromText(text, encoding), view);

    /// <summary>Puts the JSON in the place of the bytes. Bytes that should have been decoded are base64, because they are no text.</summary>
    private static RecordInfo Decoded(RecordInfo record)
    {
        if ((record.KeyJson ?? record.KeyError ?? record.ValueJson ?? record.ValueError) is null)
        {
            return record;
        }

        var key = Of(record.Key, record.KeyEncoding, record.KeyJson, record.KeyError);
        var value = Of(record.Value, record.ValueEncoding, record.ValueJson, record.ValueError);
        return record with
        {
            Key = key.Text,
            KeyEncoding = key.Encoding,
            Value = value.Text,
            ValueEncoding = value.Encoding,
        };

        static (string? Text, string? Encoding) Of(string? text, string? encoding, string? json, string? error) =>
            json is not null ? (json, JsonEncoding)
            : error is not null ? (Convert.ToBase64String(RecordBytes.FromText(text, encoding)!), RecordBytes.Base64)
            : (text, encoding);
    }

    /// <summary>The API has decoded JSON as a string, so that browsers keep its long numbers. Here it is a part of the record.</summary>
    private void WriteJson(RecordInfo record)
    {
        if ((record.KeyJson ?? record.ValueJson) is null)
        {
            JsonSerializer.Serialize(_json, record, AdminJson.Default.RecordInfo);
            return;
        }

        _json.WriteStartObject();
        foreach (var field in JsonSerializer.SerializeToElement(record, AdminJson.Default.RecordInfo).EnumerateObject())
        {
            if (field.Name is "key_json" or "value_json")
            {
                _json.WritePropertyName(field.Name == "key_json" ? "decoded_key" : "decoded_value");
                _json.WriteRawValue(field.Value.GetString()!, skipInputValidation: true);
            }
            else
            {
                field.WriteTo(_json);
            }
        }

        _json.WriteEndObject();
        _json.Flush();
    }

    private RecordInfo Viewed(RecordInfo record)
    {
        if (keyView == RecordViews.Text && valueView == RecordViews.Text)
        {
            return record;
        }

        var (key, value) = (
            Viewed(record.Key, record.KeyEncoding, keyView),
            Viewed(record.Value, record.ValueEncoding, valueView)
        );
        return record with
        {
            Key = key.Text,
            KeyEncoding = key.Encoding,
            Value = value.Text,
            ValueEncoding = value.Encoding,
        };
    }

    private Cell[] RowOf(RecordInfo record) =>
        [
            record.Partition,
            record.Offset,
            Cell.Time(record.Timestamp),
            Shown(record.Key, record.KeyEncoding, keyView),
            Cell.List(record.Headers.Select(h => $"{Shown(h.Key, h.KeyEncoding)}={Shown(h.Value, h.ValueEncoding)}")),
            Shown(record.Value, record.ValueEncoding, valueView),
        ];

    private void WriteBytes(ReadOnlySpan<byte> value)
    {
        terminal.Output.Write(value);
        terminal.Output.WriteByte((byte)'\n');
    }
}
