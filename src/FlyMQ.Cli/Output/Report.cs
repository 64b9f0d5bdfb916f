using FlyMQ.Cli.Terminals;
using Spectre.Console;

namespace FlyMQ.Cli.Output;

/// <summary>Lines and tables for people. A row is always one line, and no text is read as markup or escapes.</summary>
internal sealed class Report
{
    private const string Gap = "  ";

    private readonly List<(string Text, Tone Tone)[]> _lines = [];

    public IReadOnlyList<(string Text, Tone Tone)[]> Lines => _lines;

    public Report Line(string text = "", Tone tone = Tone.Plain)
    {
        _lines.Add([(SafeText.Of(text), tone)]);
        return this;
    }

    public Report Add(Report other)
    {
        _lines.AddRange(other._lines);
        return this;
    }

    /// <summary>Adds names with their values, one below the other.</summary>
    public Report Facts(params (string Name, Cell Value)[] facts) =>
        Align([.. facts.Select(f => new[] { ((Cell)f.Name).In(Tone.Heading), f.Value with { IsNumber = false } })]);

    /// <summary>Adds a table, after an empty line unless it comes first.</summary>
    /// <param name="withHeaders">False for rows that continue a table. The headers still count for the widths.</param>
    public Report Table(Grid grid, bool withHeaders = true)
    {
        if (_lines.Count > 0)
        {
            Line();
        }

        var headers = grid.Headers.Select(
            (header, column) =>
                new Cell(
                    header.ToUpperInvariant(),
                    header,
                    grid.Rows is [var row, ..] && row[column].IsNumber,
                    Tone.Heading
                )
        );
        var headerLine = _lines.Count;
        Align([
            [.. headers],
            .. grid.Rows,
        ]);
        _lines.RemoveRange(headerLine, withHeaders ? 0 : 1);
        return this;
    }

    public Report TableIfAny(Grid grid) => grid.Rows.Count > 0 ? Table(grid) : this;

    public void WriteTo(Terminal terminal)
    {
        if (terminal is { IsOutputTerminal: true, UnderstandsEscapes: true, WantsColour: true })
        {
            terminal.OpenScreen().Write(new ReportView(this, isLive: false));
            return;
        }

        foreach (var line in _lines)
        {
            terminal.WriteLine(string.Concat(line.Select(part => part.Text)));
        }
    }

    private static int WidthOf(string text) => System.Text.Ascii.IsValid(text) ? text.Length : text.GetCellWidth();

    private Report Align(Cell[][] rows)
    {
        var texts = Array.ConvertAll(rows, row => Array.ConvertAll(row, cell => SafeText.Of(cell.Text)));
        var widths = texts[0].Select((_, column) => texts.Max(row => WidthOf(row[column]))).ToArray();
        foreach (var (row, cells) in rows.Index())
        {
            _lines.Add([.. cells.Select((cell, column) => (Padded(texts[row][column], cell, column), cell.Tone))]);
        }

        return this;

        string Padded(string text, Cell cell, int column)
        {
            var padding = new string(' ', widths[column] - WidthOf(text));
            var isLast = column == widths.Length - 1;
            return cell.IsNumber ? padding + text + (isLast ? "" : Gap) : text + (isLast ? "" : padding + Gap);
        }
    }
}
