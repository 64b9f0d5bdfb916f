using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli topics allow-retention</c>, and what other commands say of a hold.</summary>
internal static class AllowRetentionCommand
{
    public static ApiCommand Create()
    {
        var names = new Argument<string[]>("topic") { Description = "Restored topics." };
        var all = Inputs.Flag("--all", "All topics whose retention is held.");
        return new(
            "allow-retention",
            "Lets retention take records of restored topics.",
            [names, all, Inputs.DryRun, Inputs.Yes],
            async run =>
            {
                IEnumerable<string> topics = (run.Get(names), run.Get(all)) switch
                {
                    ([_, ..] named, false) => named,
                    (null or [], true) => await HeldAsync(run),
                    _ => throw new IOException("Name topics, or give --all."),
                };
                await run.ChangeAsync(dry => AllowAsync(run, topics, dry), "Give these records up");
            }
        );
    }

    /// <param name="heldRecords">Null without a hold.</param>
    public static Report NoticeOf(string topic, long? heldRecords) =>
        heldRecords is not { } records
            ? new Report()
            : new Report().Line(
                $"Retention of {topic} is held since its restore. It would take up to {Words.Count(records, "record")} "
                    + $"now. Change the topic's settings, or agree: flymq-cli topics allow-retention {topic}",
                records > 0 ? Tone.Warning : Tone.Plain
            );

    private static async Task<List<string>> HeldAsync(Invocation run) =>
        [
            .. from topic in await run.Api.ListAsync<TopicInfo>(new ApiPath("topics").With("tiered", true))
            where topic.HeldRecords is not null
            select topic.Name,
        ];

    private static async Task<Answer> AllowAsync(Invocation run, IEnumerable<string> topics, bool isDryRun)
    {
        List<ChangeResult> results = [];
        var report = new Report();
        foreach (var topic in topics)
        {
            var path = ApiPath.Of("topics", topic, "retention-hold").With("dry_run", isDryRun);
            results.Add(await run.Api.SendAsync<ChangeResult>(HttpMethod.Delete, path));
            report.Line(results[^1].Summary);
        }

        return new Answer(
            Json.ArrayOf(results),
            Grid.Of(results, ("summary", result => result.Summary)),
            results is [] ? report.Line("No topic's retention is held.") : report
        );
    }
}
