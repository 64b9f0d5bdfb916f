using System.CommandLine;
using System.Diagnostics;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Commands;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Terminals;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Records;

/// <summary><c>flymq-cli consume</c>. Without <c>--share-group</c> it joins no group and commits nothing.</summary>
internal static class ConsumeCommand
{
    /// <summary>A follower of a busy topic pauses at its end, to stay below the API's limit of requests.</summary>
    private static readonly TimeSpan PauseAtEnd = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(1);

    /// <summary>A follower asks this often whether a transaction holds it up.</summary>
    private static readonly TimeSpan HoldInterval = TimeSpan.FromSeconds(5);

    private static readonly Option<WrittenPosition?> From = Position.Option(
        "--from",
        "The first record",
        TimeUse.Search,
        ["earliest", "latest"],
        countsFromEnd: true
    );
    private static readonly Option<WrittenPosition?> Until = Position.Option(
        "--until",
        "Ends before this",
        TimeUse.Search,
        []
    );
    private static readonly Option<bool> Follow = Inputs
        .Flag("--follow", "Waits for new records until Ctrl-C. Else it ends at the present end.")
        .Or("-f");
    private static readonly Option<long?> Limit = Inputs
        .Number("--limit", "Ends after this many records.", 1, long.MaxValue)
        .Or("-n");
    private static readonly Option<bool> NewestFirst = Inputs.Flag("--newest-first", "Reads backwards.");
    private static readonly Option<int[]> Partitions = Inputs.Partitions("Only these partitions.");
    private static readonly Option<bool> Uncommitted = Inputs.Flag(
        "--uncommitted",
        "Also the records of open and aborted transactions."
    );

    private static readonly Option<string> Format = Inputs
        .Choice(
            "--output",
            "value: each value on a line. json: each whole record on a line.",
            RecordOutput.ValueFormat,
            Answer.TableFormat,
            Answer.JsonFormat,
            Answer.CsvFormat
        )
        .Or("-o");

    public static Command Create() =>
        new ApiCommand(
            "consume",
            "Reads or searches the records of a topic.",
            [
                Names.Topic,
                From,
                Until,
                Follow,
                Limit,
                NewestFirst,
                Partitions,
                .. SearchOptions.All,
                Uncommitted,
                Format,
                ShareConsume.Group,
                .. ShareConsume.Connection,
            ],
            async run =>
            {
                if (run.Get(ShareConsume.Group) is not null)
                {
                    var searches = SearchOptions.All.Except([SearchOptions.KeyAs, SearchOptions.ValueAs]);
                    run.Refuse(
                        [From, Until, NewestFirst, Partitions, Uncommitted, .. searches],
                        "does not go with --share-group"
                    );
                    await ShareConsume.ReadAsync(run, run.Get(Format)!, run.Get(Limit) ?? long.MaxValue);
                    return;
                }

                run.Refuse(ShareConsume.Connection, "needs --share-group");
                if (run.Get(Follow) && (run.Get(NewestFirst) || run.Get(Until) is not null))
                {
                    throw new IOException("--follow goes neither with --until nor with --newest-first. Leave one out.");
                }

                try
                {
                    await ReadAsync(run);
                }
                catch (OperationCanceledException) when (run.Get(Follow) && run.Cancellation.IsCancellationRequested)
                {
                    // Ctrl-C is the usual end.
                }
            }
        );

    private static async Task ReadAsync(Invocation run)
    {
        var (follows, limit) = (run.Get(Follow), run.Get(Limit) ?? long.MaxValue);
        var plain = WithRange(run, PathOf(run, "records"));
        var search = SearchOptions.AddTo(plain, run).With("order", run.Get(NewestFirst) ? "desc" : null);
        // This comes before the ends are fixed, so that a transaction which ends meanwhile cannot hide records unseen.
        var held = run.Get(Uncommitted) ? null : new HeldRecords(run, run.All(Partitions), run.Get(Until));
        var open = held is null ? [] : await held.SettleAsync();
        var takesBatches = search == plain && limit > AdminCalls.MaxPerPage && held is not { SawOffline: true };
        using var pages = (takesBatches ? await OpenBatchesAsync(run) : null)
            ?? new JsonPages(run.Api, search, run.Get(SearchOptions.Key));
        using var progress = new ProgressLine(run.Terminal, ProgressLine.UsualDelay);
        using var output = new RecordOutput(
            run.Terminal,
            run.Get(Format)!,
            run.Get(SearchOptions.KeyAs)!,
            run.Get(SearchOptions.ValueAs)!,
            progress
        );

        // The first request does not wait, so that the position is fixed before anything can fail.
        await pages.ReadAsync(output, limit, waits: false);
        // A pipe without a search wants the bytes.
        if (!run.Get(SearchOptions.Decode) && (run.Terminal.IsOutputTerminal || search != plain))
        {
            await TellOfSchemaAsync(run, progress);
        }

        if (follows)
        {
            await FollowAsync(run, pages, output, held, open, progress);
            return;
        }

        try
        {
            while (output.Count < limit && pages.Remaining > 0)
            {
                ShowProgress(pages, output, progress);
                await pages.ReadAsync(output, limit, waits: false);
            }
        }
        catch (ApiException error)
            when (error.Error == "LEADER_NOT_AVAILABLE" && pages.Remaining == pages.Offline.Count)
        {
            // All other partitions are read, and these are named below.
        }

        progress.Clear();
        output.Flush();
        output.Notes.TellCount();
        if (pages.Offline.Count > 0)
        {
            TellOfOffline(run, pages, "are missing");
            run.ExitCode = Exits.Bad;
        }

        // The newest records are those that a transaction holds back.
        if (open.Count > 0 && (output.Count < limit || run.Get(NewestFirst)))
        {
            held!.Tell(open);
            run.ExitCode = open.Exists(HeldRecords.HoldsOthers) ? Exits.Bad : run.ExitCode;
        }
        else if (output.Count == 0 && pages.Offline.Count == 0 && run.Terminal.IsOutputTerminal)
        {
            var since = run.Get(From) is { Time: not null } from ? $" from {from.Describe(DateTimeOffset.UtcNow)}" : "";
            run.Terminal.Tell($"No record was found{since}. --follow waits for new ones.");
        }
    }

    private static void TellOfOffline(Invocation run, IRecordPages pages, string fate) =>
        run.Terminal.Tell(
            $"flymq-cli: The records of {Words.Count(pages.Offline.Count, "offline partition")} {fate}: "
                + $"{string.Join(", ", pages.Offline)}. See: flymq-cli health"
        );

    private static async Task TellOfSchemaAsync(Invocation run, ProgressLine progress)
    {
        var (ofKeys, ofValues) = await TopicSubjects.FindAsync(run);
        if ((ofValues ?? ofKeys) is { } subject)
        {
            progress.Clear();
            run.Terminal.Tell(
                $"flymq-cli: The registry has the subject {subject}. --decode shows and searches its records as JSON."
            );
        }
    }

    // A follower outlasts the restart of a node. It tells of a transaction that is open at its start, or at two looks.
    private static async Task FollowAsync(
        Invocation run,
        IRecordPages pages,
        RecordOutput output,
        HeldRecords? held,
        List<OpenTransactionInfo> open,
        ProgressLine progress
    )
    {
        var (limit, sinceLook, isFailing) = (run.Get(Limit) ?? long.MaxValue, Stopwatch.StartNew(), false);
        var told = open.Select(PlaceOf).ToHashSet();
        IReadOnlyList<int> offline = [];
        held?.Tell(open);
        while (output.Count < limit)
        {
            if (pages.Offline.Except(offline).Any())
            {
                progress.Clear();
                TellOfOffline(run, pages, "come later");
            }

            offline = pages.Offline;
            ShowProgress(pages, output, progress);
            await Task.Delay(
                isFailing ? PauseAfterFailure
                    : pages.Remaining == pages.Offline.Count ? PauseAtEnd
                    : TimeSpan.Zero,
                run.Cancellation
            );
            try
            {
                if (held is not null && sinceLook.Elapsed > HoldInterval)
                {
                    (var before, open) = (open.Select(PlaceOf).ToHashSet(), await held.FindAsync());
                    told.IntersectWith(open.Select(PlaceOf));
                    progress.Clear();
                    held.Tell(open.FindAll(t => before.Contains(PlaceOf(t)) && told.Add(PlaceOf(t))));
                    sinceLook.Restart();
                }

                await pages.ReadAsync(output, limit, waits: true);
                isFailing = false;
            }
            catch (ApiException error) when (error.IsTransient)
            {
                if (!isFailing)
                {
                    progress.Clear();
                    run.Terminal.Tell($"flymq-cli: Trying again until Ctrl-C. {error.Message}");
                }

                isFailing = true;
            }
        }

        progress.Clear();
        output.Flush();

        static (int, long) PlaceOf(OpenTransactionInfo transaction) => (transaction.Partition, transaction.Offset);
    }

    private static void ShowProgress(IRecordPages pages, RecordOutput output, ProgressLine progress)
    {
        progress.Clear();
        output.Flush();
        if (pages.Remaining is > 0 and var remaining)
        {
            progress.Report(
                $"{output.Count} of {Words.Count(pages.Scanned, "record")} shown, {remaining} left to read"
            );
        }
    }

    private static async Task<IRecordPages?> OpenBatchesAsync(Invocation run) =>
        await BatchPages.OpenAsync(
            run.Api,
            PathOf(run, "batches"),
            path => WithRange(run, path),
            TimeRange.Of(run.Get(From)?.Time, run.Get(Until)?.Time),
            run.Get(Follow),
            run.All(Partitions) is []
        );

    private static ApiPath PathOf(Invocation run, string route) =>
        TopicCommands.PathOf(run, route).With("isolation", run.Get(Uncommitted) ? "read_uncommitted" : null);

    private static ApiPath WithRange(Invocation run, ApiPath path) =>
        path.With("from", run.Get(From)?.Text)
            .With("until", run.Get(Until)?.Text ?? (run.Get(Follow) ? null : "latest"))
            .With("partition", run.All(Partitions) is [_, ..] some ? string.Join(',', some) : null);
}
