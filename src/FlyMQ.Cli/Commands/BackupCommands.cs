using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli backup</c>.</summary>
internal static class BackupCommands
{
    public static Command Create() => new("backup", "The backup of a running cluster in its bucket.") { Now() };

    private static ApiCommand Now() =>
        new(
            "now",
            "Uploads all records that wait, and ends when a restore would have them.",
            [Inputs.DryRun],
            async run => run.Show(AnswerOf(await BackUpAsync(run)))
        );

    private static async Task<BackupResult> BackUpAsync(Invocation run)
    {
        var path = new ApiPath("tiering/backup").With("dry_run", run.Get(Inputs.DryRun));
        while (true)
        {
            try
            {
                return await run.Api.SendAsync<BackupResult>(HttpMethod.Post, path);
            }
            catch (ApiException slow) when (slow.Error == "REQUEST_TIMED_OUT")
            {
                // A first backup may take hours.
                run.Terminal.Tell($"flymq-cli: {slow.Message}");
            }
        }
    }

    private static Answer AnswerOf(BackupResult result)
    {
        var leftOut = Grid.Of(result.LeftOut, ("topic", t => t.Name), ("reason", t => t.Reason));
        var what = $"{Words.Count(result.Topics, "topic")} with {Words.Count(result.Partitions, "partition")}";
        var report = new Report().Line(
            result.DryRun
                ? $"Would back up {what}."
                : $"Backed up {what}, up to {Cell.Time(result.Time.ToUnixTimeMilliseconds()).Text}."
        );
        if (result.LeftOutTopics > 0)
        {
            report.Line().Line($"The backup lacks {Words.Count(result.LeftOutTopics, "topic")}.", Tone.Warning);
        }

        return new Answer(Json.Of(result), leftOut, report.TableIfAny(leftOut));
    }
}
