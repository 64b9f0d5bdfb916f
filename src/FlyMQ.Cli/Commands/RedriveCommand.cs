using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli groups redrive</c>.</summary>
internal static class RedriveCommand
{
    private const string Accepted = "earliest, a time like 2026-01-01T00:00:00Z, or an age like 90m or 7d";

    public static ApiCommand Create()
    {
        var since = Position.Option("--since", "The first dead letter", TimeUse.Change, ["earliest"]).Needed();
        since.Description = $"The first dead letter: {Accepted}.";
        return new(
            "redrive",
            "Gives the records that a share group has given up another try.",
            [Names.Group, since, Inputs.Yes, Inputs.DryRun],
            run =>
            {
                var request = run.Get(since) is { Offset: null } position
                    ? new RedriveLetters(position.Time)
                    : throw new IOException($"--since takes no offset. Accepted: {Accepted}.");
                var path = ApiPath.Of("groups", run.Get(Names.Group), "redrive");
                return run.ChangeAsync(
                    async dry =>
                        AnswerOf(
                            await SendAllAsync(
                                letters =>
                                    run.Api.SendAsync<RedriveResult>(
                                        HttpMethod.Post,
                                        path.With("dry_run", dry),
                                        Json.Of(letters)
                                    ),
                                request
                            )
                        ),
                    $"Deliver these records to {run.Get(Names.Group)} again"
                );
            }
        );
    }

    /// <summary>Asks until no letter is left, and adds the answers up.</summary>
    private static async Task<RedriveResult> SendAllAsync(
        Func<RedriveLetters, Task<RedriveResult>> send,
        RedriveLetters first
    )
    {
        var sum = await send(first);
        while (sum.Rest.Count > 0)
        {
            var part = await send(new RedriveLetters(Rest: sum.Rest));
            sum = part with
            {
                Letters = sum.Letters + part.Letters,
                Redriven = sum.Redriven + part.Redriven,
                Unfinished = sum.Unfinished + part.Unfinished,
                Deleted = sum.Deleted + part.Deleted,
                RedrivenBefore = sum.RedrivenBefore + part.RedrivenBefore,
            };
        }

        return sum;
    }

    private static Answer AnswerOf(RedriveResult result)
    {
        var letters =
            result.DeadLetterTopic.Length == 0
                ? Words.Count(result.Letters, "dead job")
                : $"{Words.Count(result.Letters, "dead letter")} in {result.DeadLetterTopic}";
        var report = result.DryRun
            ? new Report().Line($"Would redrive the records of {letters}, except those that were redriven before.")
            : new Report()
                .Line($"Read {letters}.")
                .Facts(
                    ("Redriven", result.Redriven),
                    ("Still unfinished", result.Unfinished),
                    ("Deleted from their topic", result.Deleted),
                    ("Redriven before", result.RedrivenBefore)
                );
        var grid = Grid.Of(
            [result],
            ("letters", r => r.Letters),
            ("redriven", r => r.Redriven),
            ("unfinished", r => r.Unfinished),
            ("deleted", r => r.Deleted),
            ("redriven_before", r => r.RedrivenBefore)
        );
        return new Answer(Json.Of(result), grid, report);
    }
}
