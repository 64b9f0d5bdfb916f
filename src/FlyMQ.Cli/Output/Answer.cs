using System.Text.Json;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Output;

/// <summary>What a command has to show, in each of the three formats.</summary>
/// <param name="Report">Null if the table is just <paramref name="Csv"/>.</param>
internal sealed record Answer(Action<Utf8JsonWriter> Json, Grid Csv, Report? Report = null)
{
    public const string TableFormat = "table",
        JsonFormat = "json",
        CsvFormat = "csv";

    /// <summary>What a person is told instead of a table without rows.</summary>
    public string? IfEmpty { get; init; }

    public static Answer Of(ChangeResult change) =>
        new(
            Output.Json.Of(change),
            Grid.Of([change], ("dry_run", c => c.DryRun), ("summary", c => c.Summary)),
            new Report().Line(change.Summary)
        );

    public static Answer Of<T>(IReadOnlyList<T> items, Func<IEnumerable<T>, Grid> grid, string ifEmpty) =>
        new(Output.Json.ArrayOf(items), grid(items)) { IfEmpty = ifEmpty };

    public Report ToReport() =>
        Report ?? (Csv.Rows.Count == 0 && IfEmpty is { } text ? new Report().Line(text) : new Report().Table(Csv));

    public void WriteTo(Terminal terminal, string format)
    {
        if (format == JsonFormat)
        {
            Output.Json.Write(terminal, Json, indented: true);
        }
        else if (format == CsvFormat)
        {
            Csv.WriteCsv(terminal);
        }
        else if (Report is null && Csv.Rows.Count == 0 && IfEmpty is { } text)
        {
            terminal.Tell(text);
        }
        else
        {
            ToReport().WriteTo(terminal);
        }
    }
}
