using System.CommandLine;
using FlyMQ.Base.Text;
using FlyMQ.Cli.Commands;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Records;

/// <summary><c>flymq-cli produce</c>.</summary>
internal static class ProduceCommand
{
    private const string StandardInput = "-";

    /// <summary>More than a pipe holds, so that a record from a slow pipe waits for no other.</summary>
    private const int TextBufferBytes = 256 << 10;

    private static readonly Argument<string[]> Files = new("file")
    {
        Description = "Else standard input.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    public static Command Create() =>
        new ApiCommand(
            "produce",
            "Writes records to a topic.",
            [Names.Topic, Files, .. ProduceOptions.All, .. EncodingOptions.All, Inputs.DryRun],
            RunAsync
        );

    private static async Task RunAsync(Invocation run)
    {
        var (options, files) = (new ProduceOptions(run), FilesOf(run));
        var (topic, isDryRun) = (run.Get(Names.Topic), run.Get(Inputs.DryRun));
        var encoding = EncodingOptions.AddTo(TopicCommands.PathOf(run, "encode"), run);
        var isTyped = run.Terminal.IsInputTerminal && files.Contains(StandardInput);
        using var progress = new ProgressLine(run.Terminal, isTyped ? TimeSpan.MaxValue : ProgressLine.UsualDelay);
        var keys = new PlacedKeys(run, warning => Tell($"flymq-cli: {warning}"));
        var batches = TopicCommands.PathOf(run, "batches").With("dry_run", run.Get(Inputs.DryRun));
        using var plain = await BatchOutbox.OpenAsync(run.Api, batches, options.PartitionerName, keys);
        using var encoder = encoding is null ? null : await EncodingOutbox.OpenAsync(run.Api, encoding, plain);
        var outbox = (IOutbox?)encoder ?? plain;
        var subjects = await TopicSubjects.FindAsync(run);
        if (isTyped)
        {
            run.Terminal.Tell("Type the records. Ctrl-D ends.");
        }

        var hasJsonFiles = options.HasWholeFiles && EncodingOptions.EncodesValues(run);
        var notes = EncodingOptions.NotesOf(run, subjects, Tell);
        var sender = new RecordSender(outbox, Complete, progress, run.Cancellation);
        try
        {
            foreach (var file in files)
            {
                await using var opened = file == StandardInput ? null : File.OpenRead(file);
                var (input, name) = (opened ?? run.Terminal.Input, opened is null ? "standard input" : file);
                await using var text = options.IsText ? new TextStream(input, TextBufferBytes) : null;
                var format = options.NewFormat(
                    outbox.MaxRecordBytes,
                    encodesObjects: encoder?.TakesOnlyObjects == true,
                    note => Tell($"flymq-cli: {name}: {note}")
                );
                await sender.AddAsync(text ?? input, name, format);
            }

            await sender.FlushAsync();
        }
        catch (Exception) when (sender.Written > 0)
        {
            Tell(Summary());
            throw;
        }
        finally
        {
            keys.TellCount();
        }

        progress.Clear();
        run.Show(
            new Answer(
                Json.ObjectOf(
                    ("dry_run", json => json.WriteBooleanValue(isDryRun)),
                    ("records", json => json.WriteNumberValue(sender.Written))
                ),
                Grid.Of([sender.Written], ("dry_run", _ => isDryRun), ("records", count => count)),
                new Report().Line(Summary())
            )
        );

        // A file that is to be encoded is text, in whichever encoding it was saved.
        InputRecord Complete(InputRecord record) =>
            notes.Pass(
                options.Complete(
                    hasJsonFiles ? record with { Value = WrittenText.AsUtf8(record.Value!.Value.Span) } : record
                )
            );

        void Tell(string line)
        {
            progress.Clear();
            run.Terminal.Tell(line);
        }

        string Summary() =>
            $"{(isDryRun ? "Would write" : "Wrote")} {Words.Count(sender.Written, "record")} to {topic}.";
    }

    private static string[] FilesOf(Invocation run)
    {
        string[] files = run.Get(Files) is [_, ..] some
            ? [.. some.Select(file => GivenPaths.Read(file, "A file's name"))]
            : [StandardInput];
        return files.FirstOrDefault(file => file != StandardInput && !File.Exists(file)) is { } missing
            ? throw new IOException(
                Directory.Exists(missing)
                    ? $"{missing} is a folder. Name its files: {Path.Join(missing, "*")}"
                    : $"There is no file {missing}. To send a text, pipe it: echo TEXT | flymq-cli produce TOPIC"
            )
            : files;
    }
}
