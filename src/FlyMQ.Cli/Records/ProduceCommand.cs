using System.CommandLine;
using System.Runtime.CompilerServices;
using System.Text;
using FlyMQ.Cli.Commands;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Terminals;
using FlyMQ.Client.Admin;

namespace FlyMQ.Cli.Records;

/// <summary><c>flymq-cli produce</c>.</summary>
internal static class ProduceCommand
{
    private const string StandardInput = "-";

    private static readonly Argument<string[]> Files = new("file")
    {
        Description = "Else standard input.",
        Arity = ArgumentArity.ZeroOrMore,
    };

    private static readonly Option<string> Input = Inputs
        .Choice(
            "--input",
            "lines: a line is a value. json: a line is a record, as consume writes it. files: a file is a value.",
            RecordInput.Lines,
            RecordInput.JsonLines,
            RecordInput.Files
        )
        .Or("-i");

    private static readonly Option<string?> Key = Inputs.Text("--key", "key", "The key of all records.").Or("-k");
    private static readonly Option<string?> Separator = Inputs.Text(
        "--key-separator",
        "text",
        "Each line is a key, this text, and a value."
    );
    private static readonly Option<string[]> Headers = Inputs
        .Texts("--header", "name=value", "Adds a header to all records.")
        .Or("-H");
    private static readonly Option<long?> Partition = Inputs
        .Number("--partition", "The partition of all records. Else the key decides.", 0)
        .Or("-p");
    private static readonly Option<bool> Repartition = Inputs.Flag(
        "--repartition",
        "Ignores the partitions in JSON, and lets the keys decide."
    );

    public static Command Create() =>
        new ApiCommand(
            "produce",
            "Writes records to a topic.",
            [Names.Topic, Files, Input, Key, Separator, Headers, Partition, Repartition, Inputs.DryRun],
            RunAsync
        );

    private static async Task RunAsync(Invocation run)
    {
        var input = new RecordInput(run.Get(Input)!, run.Get(Separator));
        if (
            input.KeySeparator is { } separator
            && (separator.Length == 0 || input.Format != RecordInput.Lines || run.Get(Key) is not null)
        )
        {
            throw new IOException(
                "--key-separator needs a text, and goes neither with --key nor with --input json or files."
            );
        }

        HeaderInfo[] headers =
        [
            .. run.All(Headers)
                .Select(text => Inputs.Pair(text, "--header source=import"))
                .Select(h => new HeaderInfo(h.Name, h.Value)),
        ];
        string[] files = run.Get(Files) is [_, ..] some
            ? [.. some.Select(file => GivenPaths.Read(file, "A file's name"))]
            : [StandardInput];
        if (files.FirstOrDefault(file => file != StandardInput && !File.Exists(file)) is { } missing)
        {
            throw new IOException(
                $"There is no file {missing}. To send a text, pipe it: echo TEXT | flymq-cli produce TOPIC"
            );
        }

        var (topic, isDryRun) = (run.Get(Names.Topic), run.Get(Inputs.DryRun));
        var isTyped = run.Terminal.IsInputTerminal && files.Contains(StandardInput);
        if (isTyped)
        {
            run.Terminal.Tell("Type the records. Ctrl-D ends.");
        }

        using var progress = new ProgressLine(run.Terminal, isTyped ? TimeSpan.MaxValue : ProgressLine.UsualDelay);
        var sender = new RecordSender(
            run.Api,
            TopicCommands.PathOf(run, "records").With("dry_run", isDryRun),
            progress
        );
        try
        {
            await sender.SendAsync(stop => ReadAsync(run, input, files, headers, stop), run.Cancellation);
        }
        catch (Exception) when (sender.Written > 0)
        {
            progress.Clear();
            run.Terminal.Tell(Summary());
            throw;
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

        string Summary() =>
            $"{(isDryRun ? "Would write" : "Wrote")} {Words.Count(sender.Written, "record")} to {topic}.";
    }

    private static async IAsyncEnumerable<InputRecord> ReadAsync(
        Invocation run,
        RecordInput input,
        string[] files,
        HeaderInfo[] headers,
        [EnumeratorCancellation] CancellationToken cancellation
    )
    {
        var (key, partition, repartition) = (run.Get(Key), (int?)run.Get(Partition), run.Get(Repartition));
        // The API's JSON has about 16 bytes around a header.
        var addedBytes =
            Encoding.UTF8.GetByteCount(key ?? "") + headers.Sum(h => 16 + Encoding.UTF8.GetByteCount(h.Key + h.Value));
        foreach (var file in files)
        {
            await using var opened = file == StandardInput ? null : File.OpenRead(file);
            await foreach (
                var read in input.ReadAsync(
                    opened ?? run.Terminal.Input,
                    opened is null ? "standard input" : file,
                    cancellation
                )
            )
            {
                var record = read.Record with
                {
                    Key = key ?? read.Record.Key,
                    KeyEncoding = key is null ? read.Record.KeyEncoding : null,
                    Headers = [.. read.Record.Headers ?? [], .. headers],
                    Partition = partition ?? (repartition ? null : read.Record.Partition),
                };
                yield return read with
                {
                    Record = record,
                    Bytes = read.Bytes + addedBytes,
                };
            }
        }
    }
}
