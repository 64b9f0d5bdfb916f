using FlyMQ.Cli.Output;
using FlyMQ.Cli.Terminals;
using FlyMQ.Client.Admin;

namespace FlyMQ.Cli.Records;

/// <summary>Writes the records of <c>consume</c>, page by page.</summary>
internal sealed class RecordOutput(Terminal terminal, string format)
{
    public const string ValueFormat = "value";

    private bool _hasHeaders;

    public void Write(IReadOnlyList<RecordInfo> records)
    {
        if (format is ValueFormat or Answer.JsonFormat)
        {
            foreach (var record in records)
            {
                WriteLine(record);
            }
        }
        else if (format == Answer.CsvFormat)
        {
            CsvOf(records).WriteCsv(terminal, withHeaders: !_hasHeaders);
            _hasHeaders = true;
        }
        else if (records.Count > 0)
        {
            new Report().Table(TableOf(records), withHeaders: !_hasHeaders).WriteTo(terminal);
            _hasHeaders = true;
        }

        terminal.Output.Flush();
    }

    private static string? Shown(string? text, string? encoding) => encoding is null ? text : $"{encoding}:{text}";

    private static Grid TableOf(IEnumerable<RecordInfo> records) =>
        Grid.Of(
            records,
            ("partition", r => r.Partition),
            ("offset", r => r.Offset),
            ("time", r => Cell.Time(r.Timestamp)),
            ("key", r => Shown(r.Key, r.KeyEncoding)),
            ("headers", r =>
                Cell.List(r.Headers.Select(h => $"{Shown(h.Key, h.KeyEncoding)}={Shown(h.Value, h.ValueEncoding)}"))
            ),
            ("value", r => Shown(r.Value, r.ValueEncoding))
        );

    private static Grid CsvOf(IEnumerable<RecordInfo> records) =>
        Grid.Of(
            records,
            ("partition", r => r.Partition),
            ("offset", r => r.Offset),
            ("time", r => Cell.Time(r.Timestamp)),
            ("key", r => r.Key),
            ("key_encoding", r => r.KeyEncoding),
            ("value", r => r.Value),
            ("value_encoding", r => r.ValueEncoding),
            ("headers", r => System.Text.Encoding.UTF8.GetString(Json.ToBytes(Json.ArrayOf(r.Headers)).Span))
        );

    private void WriteLine(RecordInfo record)
    {
        if (format == Answer.JsonFormat)
        {
            Json.Write(terminal, Json.Of(record), indented: false);
        }
        else if (terminal.IsOutputTerminal)
        {
            terminal.WriteLine(Shown(record.Value, record.ValueEncoding) ?? "");
        }
        else
        {
            terminal.Output.Write(RecordBytes.FromText(record.Value, record.ValueEncoding));
            terminal.Output.WriteByte((byte)'\n');
        }
    }
}
