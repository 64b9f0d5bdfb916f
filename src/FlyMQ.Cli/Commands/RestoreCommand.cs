using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Client.Admin;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli topics restore</c>.</summary>
internal static class RestoreCommand
{
    public static ApiCommand Create()
    {
        var from = Inputs.Text("--from", "URL", "Another cluster's folder in the same bucket. Else this cluster.");
        var name = Inputs.Text("--as", "name", "The new topic's name. Else the same.");
        var deleted = Inputs.Flag("--deleted", "Takes the deleted topic even if a tiered one has its name now.");
        return new(
            "restore",
            "Brings a tiered topic back from the bucket, also a deleted one.",
            [Names.Topic, from, name, deleted, Inputs.DryRun],
            run =>
                run.ChangeAsync(async dry =>
                    AnswerOf(
                        run.Get(Names.Topic),
                        await run.Api.SendAsync<RestoreResult>(
                            HttpMethod.Post,
                            TopicCommands.PathOf(run, "restore").With("dry_run", dry),
                            Json.Of(new RestoreRequest(run.Get(from), run.Get(name), run.Get(deleted)))
                        )
                    )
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
                    + $"with a replication factor of {restored.ReplicationFactor}."
            )
            .Table(grid);
        foreach (var broken in restored.Partitions.Where(p => p.Problem is not null))
        {
            report.Line($"The records of partition {broken.Partition} cannot be read. {broken.Problem}", Tone.Bad);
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
