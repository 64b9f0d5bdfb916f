using System.CommandLine;
using FlyMQ.Base.Platforms;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Terminals;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Audit;

/// <summary><c>flymq-cli audit list|query|export|verify|tail</c>.</summary>
internal static class AuditCommand
{
    private const int ShownByDefault = 50;

    public static Command Create()
    {
        var audit = new Command("audit", "Who did what: the audit trail.") { List("list", "Shows recent events."), List("query", "Finds events."), Export(), VerifyCommand.Create(), TailCommand.Create() };
        return audit;
    }

    private static Command List(string name, string about)
    {
        var filters = new FilterOptions();
        var limit = new Option<int>("--limit", "-n") { Description = "The most events to show.", HelpName = "number", DefaultValueFactory = _ => ShownByDefault };
        limit.Validators.Add(r =>
        {
            if (r.Tokens is [var token] && !(int.TryParse(token.Value, out var number) && number is >= 1 and <= AuditReader.MaxPerPage))
            {
                r.AddError($"--limit accepts 1 to {AuditReader.MaxPerPage}. For more events use: flymq-cli audit export");
            }
        });
        var cursor = Inputs.Number("--cursor", "Goes on where the last page ended.", 0, long.MaxValue);
        var order = new Option<string>("--order") { Description = "desc: the newest first; asc: the oldest first.", DefaultValueFactory = _ => "desc" };
        order.AcceptOnlyFromAmong("desc", "asc");
        var format = Formats.Option("table");
        var command = new Command(name, about) { limit, cursor, order, format };
        filters.AddTo(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            var page = await (await IAuditSource.OfAsync(parsed, cancellation)).PageAsync(filters.Read(parsed), parsed.GetValue(limit), parsed.GetValue(cursor), parsed.GetValue(order) == "asc", cancellation);
            var terminal = TerminalConfiguration.Of(parsed);
            if (Formats.Read(parsed, format) is { } machine)
            {
                using var output = new SafeLines(terminal, isCsv: machine == AuditFormat.Csv);
                AuditExport.Write(page.Records, machine, output);
            }
            else
            {
                EventTable.Write(page.Records, terminal, namesNodes: page.Nodes.Count > 0);
            }

            if (page.Next is { } next)
            {
                terminal.Tell($"There are more: --cursor {next}");
            }

            return Exits.Ok;
        });
        return command;
    }

    private static Command Export()
    {
        var filters = new FilterOptions();
        var format = Formats.Option("json");
        var output = new Option<string?>("--output", "-o") { Description = "The file to write. It is replaced when the export is complete. Else standard output.", HelpName = "file" };
        var command = new Command("export", "Writes all events that match, archives included, the oldest first.") { format, output };
        filters.AddTo(command);
        command.SetAction(async (parsed, cancellation) =>
        {
            var (source, filter, form) = (await IAuditSource.OfAsync(parsed, cancellation), filters.Read(parsed), Formats.Read(parsed, format) ?? AuditFormat.Json);
            if (parsed.GetValue(output) is not { } written)
            {
                await using var standard = new SafeLines(TerminalConfiguration.Of(parsed), isCsv: form == AuditFormat.Csv);
                await source.ExportAsync(filter, form, standard, cancellation);
                return source.IsIncomplete ? Exits.Bad : Exits.Ok;
            }

            var path = GivenPaths.Read(written, output.Name);
            if (Directory.Exists(path))
            {
                throw new IOException($"{output.Name} names the folder {path}. Name a file.");
            }

            // An export names users and addresses, so only its owner can read it at first.
            var unfinished = path + ".tmp";
            File.Delete(unfinished);
            await using (var file = FileRights.CreatePrivate(unfinished))
            {
                await source.ExportAsync(filter, form, file, cancellation);
            }

            File.Move(unfinished, path, overwrite: true);
            return source.IsIncomplete ? Exits.Bad : Exits.Ok;
        });
        return command;
    }
}
