using System.CommandLine;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using Spectre.Console;

namespace FlyMQ.Cli.Commands;

/// <summary>Asks again and again until Ctrl-C. A terminal shows the newest answer; a pipe gets them all.</summary>
internal static class Watch
{
    private const int UsualSeconds = 2;

    public static Option<long?> Interval { get; } =
        Inputs.Number("--interval", $"Seconds between updates; {UsualSeconds} by default.", 1, 86400);

    public static Option<long?> Count { get; } = Inputs.Number("--count", "Ends after this many updates.", 1);

    public static async Task RunAsync(Invocation run, Func<Task<Answer>> ask)
    {
        // A mistake ends the command at once. Later failures pass, as when a node restarts.
        var first = await ask();
        var terminal = run.Terminal;
        if (run.Format == Answer.TableFormat && terminal is { IsOutputTerminal: true, UnderstandsEscapes: true })
        {
            await DrawAsync(run, first, ask);
            return;
        }

        Append(run, first, isFirst: true);
        await RepeatAsync(
            run,
            ask,
            next => Append(run, next, isFirst: false),
            error => terminal.Tell($"flymq-cli: {error}")
        );
    }

    private static void Append(Invocation run, Answer answer, bool isFirst)
    {
        var now = Cell.Time(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
        if (run.Format == Answer.JsonFormat)
        {
            Json.Write(run.Terminal, answer.Json, indented: false);
        }
        else if (run.Format == Answer.CsvFormat)
        {
            new Output.Grid(
                ["time", .. answer.Csv.Headers],
                [.. answer.Csv.Rows.Select(row => (Cell[])[now, .. row])]
            ).WriteCsv(run.Terminal, withHeaders: isFirst);
        }
        else
        {
            new Report().Line(now.Text).Add(answer.ToReport()).Line().WriteTo(run.Terminal);
        }

        run.TellMissingNodes();
        run.Terminal.Output.Flush();
    }

    private static async Task DrawAsync(Invocation run, Answer first, Func<Task<Answer>> ask)
    {
        var last = (Report: first.ToReport(), At: DateTimeOffset.UtcNow);
        await run
            .Terminal.OpenScreen()
            .Live(Text.Empty)
            .Overflow(VerticalOverflow.Crop)
            .Cropping(VerticalOverflowCropping.Bottom)
            .StartAsync(async live =>
            {
                Draw(problem: null);
                await RepeatAsync(
                    run,
                    ask,
                    next =>
                    {
                        last = (next.ToReport(), DateTimeOffset.UtcNow);
                        Draw(problem: null);
                    },
                    Draw
                );

                void Draw(string? problem)
                {
                    var missing = run.Api.MissingNodes;
                    problem ??= missing.Count > 0 ? $"These nodes did not answer: {string.Join(", ", missing)}" : "";
                    missing.Clear();
                    var frame = new Report()
                        .Line($"{run.Api.Url.Authority} at {last.At:HH:mm:ss} UTC. Ctrl-C ends.")
                        .Line(problem, Tone.Bad)
                        .Add(last.Report);
                    live.UpdateTarget(new ReportView(frame, isLive: true));
                }
            });
    }

    private static async Task RepeatAsync(
        Invocation run,
        Func<Task<Answer>> ask,
        Action<Answer> show,
        Action<string> warn
    )
    {
        try
        {
            for (var shown = 1L; shown < (run.Get(Count) ?? long.MaxValue); shown++)
            {
                await Task.Delay(TimeSpan.FromSeconds(run.Get(Interval) ?? UsualSeconds), run.Cancellation);
                try
                {
                    show(await ask());
                }
                catch (ApiException error) when (error.IsTransient)
                {
                    warn(error.Message);
                }
            }
        }
        catch (OperationCanceledException) when (run.Cancellation.IsCancellationRequested)
        {
            // Ctrl-C is the usual end.
        }
    }
}
