using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli topics restore</c>.</summary>
internal static class RestoreCommand
{
    public static ApiCommand Create()
    {
        var from = Inputs.Text("--from", "URL", "Another cluster's folder in the same bucket. Else this cluster.");
        var name = Inputs.Text("--as", "name", "The new topic's name. Else the same.");
        var deleted = Inputs.Flag("--deleted", "Takes the deleted topic even if a tiered one has its name now.");
        var at = Inputs.Text(
            "--at",
            "time",
            "As the topic was then: a time like 2026-01-01T09:30:00Z, or an age like 90m."
        );
        var times = Inputs.Flag("--list-times", "Lists the times that --at can give, and changes nothing.");
        var id = Inputs.Text("--id", "id", "The topic's id, if several deleted ones have its name.");
        var all = Inputs.Flag(
            "--all-records",
            "Takes the newest records too, even if a transaction then comes back in part."
        );
        return new(
            "restore",
            "Brings a tiered topic back from the bucket, also a deleted one, or as it was at a time.",
            [Names.Topic, at, times, from, name, deleted, id, all, Inputs.DryRun],
            run =>
                run.Get(times)
                    ? ListTimesAsync(run, run.Get(from))
                    : run.ChangeAsync(async dry =>
                        AnswerOf(
                            run.Get(Names.Topic),
                            await run.Api.SendAsync<RestoreResult>(
                                HttpMethod.Post,
                                TopicCommands.PathOf(run, "restore").With("dry_run", dry),
                                Json.Of(
                                    new RestoreRequest(
                                        run.Get(from),
                                        run.Get(name),
                                        run.Get(deleted),
                                        run.Get(at),
                                        run.Get(id),
                                        run.Get(all)
                                    )
                                )
                            )
                        )
                    )
        );
    }

    private static async Task ListTimesAsync(Invocation run, string? from)
    {
        var times = await run.Api.ListAsync<RestoreTime>(new ApiPath("tiering/times").With("from", from));
        var grid = Grid.Of(times, ("time", each => Cell.Time(each.Time.ToUnixTimeMilliseconds())));
        run.Show(
            new Answer(
                Json.ArrayOf(times),
                grid,
                times.Count == 0 ? new Report().Line("The bucket has no catalog yet.") : new Report().Table(grid)
            )
        );
    }

    private static Answer AnswerOf(string source, RestoreResult restored)
    {
        var grid = Grid.Of(
            restored.Partitions,
            ("partition", p => p.Partition),
            ("start", p => p.StartOffset),
            ("end", p => p.EndOffset),
            ("complete_up_to", p => Cell.Time(p.CompleteUpToMs))
        );
        var report = new Report()
            .Line(
                $"{(restored.DryRun ? "Would restore" : "Restored")} the {(restored.DeletedAtMs is null ? "" : "deleted ")}"
                    + $"topic {source} of {restored.Source} as {restored.Name}, "
                    + (restored.AtMs is null ? "" : $"as it was at {Cell.Time(restored.AtMs).Text}, ")
                    + $"with a replication factor of {restored.ReplicationFactor}."
            )
            .Table(grid);
        foreach (var broken in restored.Partitions.Where(p => p.Problem is not null))
        {
            report.Line($"Records of partition {broken.Partition} cannot be read. {broken.Problem}", Tone.Bad);
        }

        foreach (var note in restored.Notes ?? [])
        {
            report.Line(note, Tone.Warning);
        }

        if (!restored.KnowsInherited)
        {
            report.Line(
                "The source has not kept its nodes' defaults. Check retention.ms and cleanup.policy.",
                Tone.Warning
            );
        }

        report.Add(AllowRetentionCommand.NoticeOf(restored.Name, restored.HeldRecords));
        return new Answer(Json.Of(restored), grid, report);
    }
}
