using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli tiering</c>.</summary>
internal static class TieringCommands
{
    public static Command Create() =>
        new("tiering", "The bucket of tiered topics, and its trash.") { Status(), Adopt(), GiveUp(), Purge() };

    private static ApiCommand Status() =>
        new(
            "status",
            "Shows the tiered topics and the trash. Ends with 1 if the bucket has a problem.",
            [],
            async run =>
            {
                var tiering = await run.Api.GetAsync<TieringInfo>("tiering");
                var topics = await run.Api.ListAsync<TopicInfo>(new ApiPath("topics").With("tiered", true));
                var trash = await run.Api.ListAsync<TrashInfo>("tiering/trash");
                var grid = Grid.Of(
                    topics,
                    ("topic", t => t.Name),
                    ("partitions", t => t.Partitions),
                    ("local", t => Cell.Bytes(t.Bytes)),
                    ("remote", t => Cell.Bytes(t.RemoteBytes)),
                    ("upload_lag", t => Cell.Bytes(t.UploadLagBytes)),
                    ("waiting", t => Cell.Seconds(t.UploadLagSeconds))
                );
                var json = Json.ObjectOf(
                    ("tiering", Json.Of(tiering)),
                    ("topics", Json.ArrayOf(topics)),
                    ("trash", Json.ArrayOf(trash))
                );
                run.Show(
                    new Answer(json, grid, ReportOf(tiering, topics).TableIfAny(grid).TableIfAny(TrashGrid(trash)))
                );
                run.ExitCode = tiering is { Stranger: null, Problems: [], Losses: null or [] } ? Exits.Ok : Exits.Bad;
            }
        );

    private static Report ReportOf(TieringInfo tiering, IReadOnlyCollection<TopicInfo> topics)
    {
        if (tiering is { HasBucket: false, Problems: [] } && topics.Count == 0)
        {
            return new Report().Line("No topic can be tiered, because this node has no tiering.url.");
        }

        var report = new Report().Facts(
            ("Tiered topics", topics.Count),
            ("Newest catalog", Cell.Time(tiering.CatalogTime?.ToUnixTimeMilliseconds())),
            ("Trash", tiering.TrashHours == 0 ? "off" : Words.Count(tiering.TrashHours, "hour"))
        );
        if (tiering.RestoringPartitions > 0)
        {
            report.Line(
                $"A restore is still copying {Words.Count(tiering.RestoringPartitions, "partition")}. Keep its source."
            );
        }

        foreach (var topic in topics)
        {
            report.Add(AllowRetentionCommand.NoticeOf(topic.Name, topic.HeldRecords));
        }

        foreach (var problem in tiering.Problems)
        {
            report.Line($"Node {problem.Node}: {problem.Message}", Tone.Warning);
        }

        if (tiering.Losses is [_, ..] losses)
        {
            report
                .Line()
                .Line("The bucket lacks these records. Replicas upload again what their disks have.", Tone.Bad)
                .Table(
                    Grid.Of(
                        losses,
                        ("topic", l => l.Topic),
                        ("partition", l => l.Partition),
                        ("first", l => l.FirstOffset),
                        ("last", l => l.LastOffset),
                        ("offsets", l => l.Offsets),
                        ("state", l => l.State)
                    )
                );
        }

        return tiering.Stranger is null
            ? report
            : report.Line(
                $"The catalog {tiering.Stranger} stops tiering. See: flymq-cli tiering adopt --dry-run",
                Tone.Bad
            );
    }

    private static ApiCommand GiveUp()
    {
        var topic = new Argument<string>("topic") { Description = "The topic's name." };
        return new(
            "give-up",
            "Has readers skip the records that the bucket has lost for good. All other records stay.",
            [topic, Inputs.DryRun, Inputs.Yes],
            run => run.DeleteAsync(ApiPath.Of("tiering/losses", run.Get(topic)), "Give up these records for good")
        );
    }

    private static ApiCommand Purge()
    {
        var topic = new Argument<string>("topic") { Description = "The deleted topic's name or id." };
        return new(
            "purge",
            "Gives up a deleted topic before its time in the trash is over.",
            [topic, Inputs.DryRun, Inputs.Yes],
            run => run.DeleteAsync(ApiPath.Of("tiering/trash", run.Get(topic)), $"Give up {run.Get(topic)} for good")
        );
    }

    private static ApiCommand Adopt()
    {
        var acceptLoss = Inputs.Flag("--accept-loss", "Goes ahead though records are given up.");
        return new(
            "adopt",
            "Takes over the bucket after a recovery, after a start from a backup, or after it has lost all objects.",
            [acceptLoss, Inputs.DryRun, Inputs.Yes],
            async run =>
            {
                var plan = await SendAsync(run, agreed: null);
                if (run.Get(Inputs.DryRun))
                {
                    run.Show(AnswerOf(plan));
                    return;
                }

                if (plan.Losses.Count > 0 && !run.Get(acceptLoss))
                {
                    run.Show(AnswerOf(plan));
                    run.Terminal.Tell(
                        "flymq-cli: Nothing was changed, because these records would be lost. Add --accept-loss to go ahead."
                    );
                    run.ExitCode = Exits.Failed;
                    return;
                }

                if (!run.Get(Inputs.Yes))
                {
                    await run.ConfirmAsync(AnswerOf(plan).ToReport(), "Adopt this catalog");
                }

                run.Show(AnswerOf(await SendAsync(run, plan)));
            }
        );
    }

    /// <param name="agreed">Null for a dry run.</param>
    private static Task<AdoptionResult> SendAsync(Invocation run, AdoptionResult? agreed) =>
        run.Api.SendAsync<AdoptionResult>(
            HttpMethod.Post,
            new ApiPath("tiering/adopt").With("dry_run", agreed is null),
            Json.Of(new AdoptStranger(agreed?.Plan))
        );

    private static Answer AnswerOf(AdoptionResult result)
    {
        var partitions = Grid.Of(
            result.Partitions,
            ("topic", p => p.Topic),
            ("partition", p => p.Partition),
            ("start", p => p.StartOffset),
            ("tiered_end", p => p.TieredEndOffset),
            ("reset", p => ((Cell)p.Reset).In(p.Reset ? Tone.Warning : Tone.Plain))
        );
        if (result.Catalog == "")
        {
            var text =
                $"The bucket has none of the cluster's objects, and {(result.DryRun ? "would be" : "was")} adopted as it is. "
                + "Replicas upload again what their disks have.";
            return new Answer(Json.Of(result), partitions, new Report().Line(text, Tone.Warning));
        }

        var time = Cell.Time(result.CatalogTime.ToUnixTimeMilliseconds()).Text;
        var report = new Report()
            .Line($"The catalog {result.Catalog} {(result.DryRun ? "would be" : "was")} adopted.")
            .Line($"It is from {time}. The next sweep deletes what the other cluster has uploaded since.")
            .TableIfAny(partitions);
        if (result.DryRun && result.Partitions.Any(partition => partition.Reset))
        {
            report
                .Line()
                .Line(
                    "A partition that is reset goes on at its tiered end. Stop its producers first, because each new record changes the plan.",
                    Tone.Warning
                );
        }

        if (result.Trash.Count > 0)
        {
            report
                .Line()
                .Line(
                    "This cluster lacks these topics. Restore them from the trash before they expire: flymq-cli topics restore NAME",
                    Tone.Warning
                )
                .Table(TrashGrid(result.Trash));
        }

        if (result.Losses.Count > 0)
        {
            report
                .Line()
                .Line(
                    $"These records {(result.DryRun ? "would be" : "were")} given up. No other copy is known.",
                    Tone.Bad
                )
                .Table(
                    Grid.Of(
                        result.Losses,
                        ("topic", l => l.Topic),
                        ("partition", l => l.Partition),
                        ("first", l => l.FirstOffset),
                        ("last", l => l.LastOffset),
                        ("reason", l => l.Reason)
                    )
                );
        }

        return new Answer(Json.Of(result), partitions, report);
    }

    private static Grid TrashGrid(IEnumerable<TrashInfo> trash) =>
        Grid.Of(
            trash,
            ("deleted_topic", t => t.Name),
            ("id", t => t.Id),
            ("partitions", t => t.Partitions),
            ("remote", t => Cell.Bytes(t.RemoteBytes)),
            ("expires", t => Cell.Time(t.ExpiresAt.ToUnixTimeMilliseconds()))
        );
}
