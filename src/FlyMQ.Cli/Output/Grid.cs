using FlyMQ.Cli.Terminals;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Output;

/// <summary>Rows under headers, for a table or for CSV.</summary>
/// <param name="Headers">In lower case, with <c>_</c> between words.</param>
internal sealed record Grid(IReadOnlyList<string> Headers, IReadOnlyList<Cell[]> Rows)
{
    public static Grid Of<T>(IEnumerable<T> items, params (string Header, Func<T, Cell> Cell)[] columns) =>
        new(
            [.. columns.Select(column => column.Header)],
            [.. items.Select(item => columns.Select(column => column.Cell(item)).ToArray())]
        );

    /// <summary>Adds the columns of a grid that has a row for each of these.</summary>
    public Grid AndIf(bool isWanted, Grid more) =>
        isWanted ? new([.. Headers, .. more.Headers], [.. Rows.Zip(more.Rows, (a, b) => (Cell[])[.. a, .. b])]) : this;

    /// <summary>Writes RFC 4180. A text never becomes a formula, and a negative number stays a number.</summary>
    public void WriteCsv(Terminal terminal, bool withHeaders = true)
    {
        if (withHeaders)
        {
            terminal.WriteLine(string.Join(',', Headers), "\r\n");
        }

        foreach (var row in Rows)
        {
            var fields = row.Select(cell => cell.IsNumber ? cell.Exact : AuditExport.Field(cell.Exact));
            terminal.WriteLine(string.Join(',', fields), "\r\n");
        }
    }
}
