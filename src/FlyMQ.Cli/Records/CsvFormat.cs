using System.Text;
using CsvHelper;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Records;

/// <summary><c>--input csv</c>: RFC 4180 with a header row. Commas, semicolons or tabs stand between the cells.</summary>
/// <remarks>
/// This class finds where a row ends, and CsvHelper reads it. On a stream CsvHelper waits for whole blocks, so the last row
/// from a slow pipe would not be sent.
/// </remarks>
internal sealed class CsvFormat(int maxBytes) : IRecordFormat
{
    /// <summary>What spreadsheets and people write before a row of sums.</summary>
    private static readonly string[] SumLabels = ["Total", "Totals", "Grand Total", "Subtotal", "Sum"];

    private long _line = 1;
    private int _searched,
        _quotes;
    private List<string>? _columns;
    private CsvReaderOptions _dialect = CsvReaderOptions.Default;

    /// <summary>A row that looks like a spreadsheet's total is a record too.</summary>
    public bool TakesAllRows { get; init; }

    public long Line { get; private set; }

    public InputRecord? Read(InputBuffer input)
    {
        while (NextRow(input) is { } row)
        {
            // Some programs name the separator for Excel, in a line before the header.
            var text = row.Span;
            if (text.Trim(" \t,;"u8).IsEmpty || (_columns is null && text.Length == 5 && text.StartsWith("sep="u8)))
            {
                continue;
            }

            if (_columns is null)
            {
                _dialect = DialectOf(Encoding.UTF8.GetString(text));
                _columns = ColumnsOf(Cells(row));
                continue;
            }

            var cells = Cells(row);
            if (cells.Zip(_columns).Any(pair => pair is (not "", "")))
            {
                throw new InvalidDataException("It has a text in a column without a name.");
            }

            // A row with an offset was written by consume, which puts an apostrophe before what looks like a formula.
            if (_columns.Contains("offset"))
            {
                cells = cells.ConvertAll(AuditExport.WithoutApostrophes);
            }
            else if (!TakesAllRows && SumLabelOf(cells, _columns) is { } label)
            {
                throw new InvalidDataException(
                    $"It has \"{label}\", like a spreadsheet's row of sums, and was not sent. Delete the row, or if it is a record, add --all-rows."
                );
            }

            return cells.Count == _columns.Count
                ? RecordCsv.RecordOf(column =>
                    _columns.IndexOf(column) is >= 0 and var at && cells[at] != "" ? cells[at] : null
                )
                : throw new InvalidDataException(
                    $"It has {cells.Count} cells, and the header has {_columns.Count}. A cell with \"{_dialect.Separator}\" needs quotes."
                );
        }

        return null;
    }

    // A value may be any text, and a key in lower case is more likely a program's.
    private static string? SumLabelOf(List<string> cells, List<string> columns) =>
        cells
            .Zip(columns)
            .Where(cell => cell.Second != "value")
            .Select(cell => cell.First.Trim().TrimEnd(':'))
            .FirstOrDefault(text =>
                text is [>= 'A' and <= 'Z', ..] && SumLabels.Contains(text, StringComparer.OrdinalIgnoreCase)
            );

    private static List<string> ColumnsOf(List<string> header)
    {
        var columns = header.ConvertAll(name => name.Trim().ToLowerInvariant());
        var named = columns.FindAll(name => name != "");
        var problem =
            named.Except(RecordCsv.Columns).FirstOrDefault() is { } unknown ? $"A record has no column \"{unknown}\"."
            : named.Distinct().Count() < named.Count ? "A column comes twice."
            : columns.Contains("value") ? null
            : "The column value is missing.";
        return problem is null
            ? columns
            : throw new InvalidDataException(
                $"{problem} The first row names the columns: {string.Join(", ", RecordCsv.Columns)}. Delete other columns, and any title above them. To send whole lines as values, leave out --input csv."
            );
    }

    // The header alone decides. A guess from the rows could take a value's commas for separators.
    private static CsvReaderOptions DialectOf(string header)
    {
        var separator = header.FirstOrDefault(character => character is ',' or ';' or '\t', ',');
        return new CsvReaderOptions
        {
            Separator = separator,
            HasHeader = false,
            // If the header has a space after each separator, the rows have one that is no part of their cells.
            TrimWhitespace = header.Contains($"{separator} ", StringComparison.Ordinal),
            WhitespaceCharacters = " ",
            OnMalformedRecord = static row =>
                throw new InvalidDataException(
                    row.Reason == CsvMalformedReason.UnterminatedQuote
                        ? "A cell has no closing quote."
                        : "A cell with a quote needs quotes around it, and that quote written twice."
                ),
        };
    }

    // A line end after an odd number of quotes is within a cell.
    private ReadOnlyMemory<byte>? NextRow(InputBuffer input)
    {
        var unread = input.Unread.Span;
        var end = -1;
        while (end < 0 && unread[_searched..].IndexOfAny("\"\r\n"u8) is >= 0 and var next)
        {
            _searched += next + 1;
            _quotes += unread[_searched - 1] == '"' ? 1 : 0;
            end = unread[_searched - 1] != '"' && _quotes % 2 == 0 ? _searched : -1;
        }

        (Line, _searched) = (_line, end < 0 ? unread.Length : end);
        // Base64 takes four characters for three bytes, and a quote is written twice.
        if (_searched - (_quotes / 2) > (maxBytes / 3 * 4L) + (64 << 10))
        {
            throw IRecordFormat.TooLarge(maxBytes);
        }

        if (end < 0 && (!input.HasEnded || unread.IsEmpty))
        {
            return null;
        }

        var row = input.Take(_searched);
        (_line, _searched, _quotes) = (_line + row.Span.Count((byte)'\n'), 0, 0);
        return row.TrimEnd("\r\n"u8);
    }

    private List<string> Cells(ReadOnlyMemory<byte> row)
    {
        using var reader = CsvReader.Create(row, _dialect);
        return reader.Read() ? [.. Enumerable.Range(0, reader.FieldCount).Select(CellAt)] : [];

        string CellAt(int index)
        {
            var written = reader.GetRawSpan(index);
            // The reader would trim all spaces, and only the first is the layout's.
            return _dialect.TrimWhitespace == true && !written.Contains((byte)'"')
                ? Encoding.UTF8.GetString(index > 0 && written is [(byte)' ', ..] ? written[1..] : written)
                : reader.GetString(index);
        }
    }
}
