using System.CommandLine;
using System.Diagnostics;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Commands;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Mirrors;

/// <summary><c>flymq-cli mirror promote</c>. The broker keeps no request, so this asks until the answer is done.</summary>
internal static class PromoteCommand
{
    private static readonly Option<string[]> Topics = Inputs.Texts("--topic", "name", "Only this topic.");

    private static readonly Option<bool> Force = Inputs.Flag(
        "--force",
        "Does without the source. Shows what may be missing, and asks."
    );

    private static readonly Option<bool> KeepPartial = Inputs.Flag(
        "--keep-partial-transactions",
        "With --force: keeps all committed transactions, also those that may not be whole here."
    );

    private static readonly Option<long?> Quiet = Inputs.Number(
            "--quiet-seconds",
            "For how long the source's topics and groups must stand still; 2 by default.",
            0,
            20
        ),
        Timeout = Inputs.Number("--timeout", "Gives up after this many seconds. Else it waits until Ctrl-C.", 0);

    public static ApiCommand Create() =>
        new(
            "promote",
            "Waits until the source stands still and all is copied, and makes the topics writable. It cannot be undone.",
            [MirrorCommands.Name, Topics, Force, KeepPartial, Quiet, Timeout, Inputs.DryRun, Inputs.Yes],
            RunAsync
        );

    private static async Task RunAsync(Invocation run)
    {
        var body = new PromoteMirror(run.All(Topics) is [_, ..] topics ? topics : null, run.Get(Force));
        body = body with
        {
            QuietSeconds = (int)(run.Get(Quiet) ?? body.QuietSeconds),
            KeepPartialTransactions = run.Get(KeepPartial),
        };
        if (run.Get(Inputs.DryRun))
        {
            Show(run, await SendAsync(run, body, isDryRun: true));
            return;
        }

        if (body.Force && !run.Get(Inputs.Yes))
        {
            var preview = MirrorAnswers.Of(await SendAsync(run, body, isDryRun: true));
            await run.ConfirmAsync(preview.ToReport(), "Promote without the source");
        }
        else
        {
            // A wrong address ends the command here. Later failures pass, as when a node restarts.
            await run.Api.GetAsync<Page<MirrorInfo>>(new Connections.ApiPath("mirrors").With("limit", 1));
        }

        Show(run, await RepeatAsync(run, body));
    }

    private static async Task<MirrorPromotion> RepeatAsync(Invocation run, PromoteMirror body)
    {
        var clock = Stopwatch.StartNew();
        List<MirrorFinding> warnings = [];
        HashSet<(string Reason, string? Topic)> told = [];
        using var polling = new Polling(run);
        try
        {
            while (true)
            {
                var answer = await polling.AskAsync(() => SendAsync(run, body, isDryRun: false), mayRepeat: HasTime);
                warnings.AddRange(answer.Warnings.Except(warnings));
                if (answer.Done || !HasTime())
                {
                    return answer with { Warnings = warnings };
                }

                // Their figures change with each answer.
                foreach (var finding in answer.WaitingFor.Where(one => !told.Contains((one.Reason, one.Topic))))
                {
                    polling.Tell($"Waiting: {MirrorAnswers.TextOf(finding)}");
                }

                told = [.. answer.WaitingFor.Select(one => (one.Reason, one.Topic))];
                if (answer.WaitingFor is [var first, ..])
                {
                    polling.Report($"Waiting: {MirrorAnswers.TextOf(first)}");
                }

                await polling.PauseAsync();
            }
        }
        catch (Exception error) when (error is IOException or OperationCanceledException)
        {
            // The broker tells them only once.
            warnings.ForEach(warning => polling.Tell($"Warning: {MirrorAnswers.TextOf(warning)}"));
            if (error is OperationCanceledException)
            {
                polling.Tell(
                    $"A promotion that has begun goes on. See: flymq-cli mirror status {run.Get(MirrorCommands.Name)}"
                );
            }

            throw;
        }

        bool HasTime() => run.Get(Timeout) is not { } seconds || clock.Elapsed.TotalSeconds < seconds;
    }

    private static Task<MirrorPromotion> SendAsync(Invocation run, PromoteMirror body, bool isDryRun) =>
        run.Api.SendAsync<MirrorPromotion>(
            HttpMethod.Post,
            MirrorCommands.PathOf(run, "promotion").With("dry_run", isDryRun),
            Json.Of(body)
        );

    private static void Show(Invocation run, MirrorPromotion promotion)
    {
        run.Show(MirrorAnswers.Of(promotion));
        run.ExitCode = promotion.Done ? Exits.Ok : Exits.Bad;
    }
}
