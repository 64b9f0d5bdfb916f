using System.CommandLine;
using System.Globalization;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Jobs;

/// <summary><c>flymq-cli queues redrive</c> and <c>queues discard</c>, and the options that choose dead jobs.</summary>
internal static class DeadJobCommands
{
    private const string Times = "a time like 2026-01-01T00:00:00Z, or an age like 90m or 7d";

    private static readonly Option<string?> Reason = Inputs
        .Text("--reason", "reason", $"Only jobs that died for this reason: {string.Join(", ", DeadJob.Reasons)}.")
        .AcceptOnlyFromAmong(DeadJob.Reasons);

    private static readonly Option<string?> Topic = Inputs.Text("--topic", "topic", "Only dead jobs of this topic.");

    private static readonly Option<long?> Partition = Inputs
        .Number("--partition", "Only dead jobs of this partition.", 0)
        .Or("-p");

    public static Option[] Filters => [Reason, Topic, Partition];

    public static ApiPath ListPathOf(Invocation run) =>
        ApiPath
            .Of("groups", run.Get(Names.Queue), "dead")
            .With("reason", run.Get(Reason))
            .With("topic", run.Get(Topic))
            .With("partition", run.Get(Partition));

    public static ApiCommand Redrive() =>
        Change("redrive", "Redrove", "Runs dead jobs again, with all their deliveries: all, or those that match.");

    public static ApiCommand Discard() =>
        Change("discard", "Discarded", "Forgets dead jobs for good: all, or those that match. Their records stay.");

    /// <param name="done">The past of the verb.</param>
    private static ApiCommand Change(string verb, string done, string about)
    {
        var since = Position.Option("--since", "", TimeUse.Change, []);
        since.Description = $"Only jobs that died since then: {Times}.";
        var jobs = Inputs.Texts("--job", "topic:partition:offset", "Only this job, as \"queues describe\" names it.");
        return new(verb, about, [Names.Queue, jobs, since, .. Filters, Inputs.Yes, Inputs.DryRun], async run =>
        {
            var choice = new ChooseDeadJobs(
                run.Get(since) is { Offset: not null }
                    ? throw new IOException($"--since takes no offset. Accepted: {Times}.")
                    : run.Get(since)?.Time,
                run.Get(Reason),
                run.Get(Topic),
                (int?)run.Get(Partition),
                run.All(jobs) is [_, ..] named ? [.. named.Select(ParseJob).Distinct()] : null
            );
            var id = run.Get(Names.Queue);
            var path = ApiPath.Of("groups", id, $"dead/{verb}");
            Task<DeadJobsResult> SendAsync(bool dry) =>
                run.Api.SendAsync<DeadJobsResult>(HttpMethod.Post, path.With("dry_run", dry), Json.Of(choice));

            var result = await SendAsync(dry: run.Get(Inputs.DryRun) || !run.Get(Inputs.Yes));
            if (result.DryRun && !run.Get(Inputs.DryRun) && result.Jobs > 0)
            {
                var later = choice.Jobs is null ? ", and any that die until you answer," : "";
                await run.ConfirmAsync(
                    ReportOf(result, verb, done),
                    $"{char.ToUpperInvariant(verb[0])}{verb[1..]} these jobs of {id}{later}"
                );
                result = await SendAsync(dry: false);
            }

            // Where nothing matches, there was nothing to ask about, and the preview is the result.
            result = result with { DryRun = run.Get(Inputs.DryRun) };
            var grid = Grid.Of(
                [result],
                ("jobs", r => r.Jobs),
                ("without_record", r => r.WithoutRecord),
                ("not_dead", r => r.NotDead)
            );
            run.Show(new Answer(Json.Of(result), grid, ReportOf(result, verb, done)));
            run.ExitCode = result is { WithoutRecord: 0, NotDead: 0 } ? Exits.Ok : Exits.Bad;
        });
    }

    private static JobPlace ParseJob(string text) =>
        text.Split(':') is [{ Length: > 0 } topic, var first, var second]
        && int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var partition)
        && long.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
            ? new JobPlace(topic, partition, offset)
            : throw new IOException($"--job does not accept {text}. Write topic, partition and offset like mails:0:17");

    private static Report ReportOf(DeadJobsResult result, string verb, string done)
    {
        var report = new Report().Line(
            $"{(result.DryRun ? $"Would {verb}" : done)} {Words.Count(result.Jobs, "dead job")}."
        );
        if (result.WithoutRecord > 0)
        {
            report.Line(
                $"Left out: {Words.Count(result.WithoutRecord, "dead job")} without a record, which can only be discarded.",
                Tone.Warning
            );
        }

        return result.NotDead == 0
            ? report
            : report.Line(
                $"Left out: {Words.Count(result.NotDead, "named job")} not found among the dead that match.",
                Tone.Warning
            );
    }
}
