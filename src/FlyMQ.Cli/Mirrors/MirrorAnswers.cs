using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Output;

namespace FlyMQ.Cli.Mirrors;

/// <summary>What the commands of mirrors show.</summary>
internal static class MirrorAnswers
{
    private const int MaxNames = 20;

    public static Answer Of(IReadOnlyList<MirrorInfo> mirrors) =>
        Answer.Of(
            mirrors,
            all =>
                Grid.Of(
                    all,
                    ("mirror", m => m.Name),
                    ("state", m => StateOf(m.State)),
                    ("source", m => m.Bootstrap),
                    ("topics", m => m.MirroredTopics),
                    ("lag", m => m.LagRecords),
                    ("lag_time", m => Cell.Seconds(m.LagSeconds))
                ),
            "There is no mirror. See: flymq-cli mirror create --help"
        );

    public static Answer Of(MirrorPlan plan)
    {
        var grid = Grid.Of(
            plan.Topics,
            ("topic", t => t.Name),
            ("partitions", t => t.Partitions),
            ("offsets", t => t.Records),
            ("size", t => Cell.Bytes(t.Bytes)),
            ("configs", t =>
                Cell.List(t.Configs.Select(pair => $"{pair.Key}={pair.Value}").Order(StringComparer.Ordinal))
            )
        );
        var report = new Report()
            .Facts(
                ("Source's id", plan.SourceClusterId),
                ("Size", plan.Bytes is null ? "unknown" : Cell.Bytes(plan.Bytes)),
                ("Groups", NamesOf(plan.Groups)),
                ("Schemas", plan.Schemas is { } schemas ? $"{schemas}" : "not copied"),
                ("Access rules", plan.Acls),
                ("Quotas", plan.Quotas),
                ("Users to create", string.Join(", ", plan.Users))
            )
            .TableIfAny(grid);
        var topics = Words.Count(plan.Topics.Count, "topic");
        Findings(report, "Stays behind", plan.StaysBehind ?? [], Tone.Plain);
        Findings(report, "Notes", plan.Notes, Tone.Plain);
        Findings(report, "In the way", plan.Problems, Tone.Bad)
            .Line()
            .Line(
                plan switch
                {
                    { DryRun: true } when plan.Problems.Any(problem => problem.Reason == "topic_exists") =>
                        $"Would not create the mirror {plan.Name}, because a topic exists here.",
                    { DryRun: true } when plan.Problems.Any(problem => problem.Reason == "schema_id_taken") =>
                        $"Would not create the mirror {plan.Name}, because a schema's id is taken here.",
                    { DryRun: true } => $"Would create the mirror {plan.Name} with {topics}.",
                    _ => $"Created the mirror {plan.Name} with {topics}. "
                        + (plan.Problems is [] ? "" : "It goes on by itself once nothing is in the way. ")
                        + $"See: flymq-cli mirror status {plan.Name}",
                }
            );
        return new Answer(Json.Of(plan), grid, report);
    }

    public static Answer Of(MirrorStatus status, bool withPartitions)
    {
        var mirror = status.Mirror;
        var grid = withPartitions ? PartitionGrid(status) : TopicGrid(status);
        var noCheck = mirror.State is "paused" or "promoted" ? "" : "not yet";
        string?[] alsoCopied =
        [
            !mirror.Schemas ? null
            : mirror.SchemasFrom is { } url ? $"schemas of {url}"
            : "schemas",
            mirror.Acls ? "access rules" : null,
            mirror.Users ? "users" : null,
            mirror.Quotas ? "quotas" : null,
        ];
        var report = new Report()
            .Facts(
                ("Mirror", mirror.Name),
                ("State", StateOf(mirror.State)),
                ("Source", $"{mirror.Bootstrap} ({mirror.Security})"),
                ("Lag", LagOf(mirror)),
                (
                    "Throttle",
                    mirror.ThrottleBytesPerSecond > 0 ? Cell.Bytes(mirror.ThrottleBytesPerSecond, "/s") : "none"
                ),
                ("Topic pattern", mirror.Topics),
                ("Group pattern", mirror.Groups),
                ("Groups", NamesOf(status.Groups)),
                ("Also copies", string.Join(", ", alsoCopied.OfType<string>())),
                ("Promoted or deleted", NamesOf(status.Finished)),
                ("Last check", status.CheckedSecondsAgo is { } age ? $"{Cell.Seconds(age).Text} ago" : noCheck)
            )
            .TableIfAny(grid);
        Findings(report, "Stays behind", status.StaysBehind ?? [], Tone.Plain);
        Findings(report, "Notes", status.Notes, Tone.Plain);
        return new Answer(Json.Of(status), grid, Findings(report, "In the way", status.Problems, Tone.Bad));
    }

    public static Answer Of(MirrorPromotion promotion)
    {
        var topics =
            Words.Count(promotion.Topics.Count, "topic")
            + (promotion.Topics is [] ? "" : $": {NamesOf(promotion.Topics)}");
        var report = new Report().Line(
            promotion switch
            {
                { DryRun: true } => $"Would promote {topics}",
                { Done: true } => $"Promoted {topics}",
                _ => $"The time is up before the promotion of {topics}",
            }
        );
        Findings(report, "Stays behind", promotion.StaysBehind ?? [], Tone.Plain);
        Findings(report, "Waiting for", promotion.WaitingFor, Tone.Warning);
        return new Answer(
            Json.Of(promotion),
            Grid.Of(
                promotion.Topics,
                ("topic", t => t),
                ("dry_run", _ => promotion.DryRun),
                ("done", _ => promotion.Done)
            ),
            Findings(report, "Warnings", promotion.Warnings, Tone.Warning)
        );
    }

    public static string TextOf(MirrorFinding finding) =>
        finding.Topic is { } topic && !finding.Summary.Contains(topic, StringComparison.Ordinal)
            ? $"{topic}: {finding.Summary}"
            : finding.Summary;

    private static Grid TopicGrid(MirrorStatus status) =>
        Grid.Of(
            status.Topics,
            ("topic", t => t.Name),
            ("state", t => StateOf(t.State)),
            ("partitions", t => t.Partitions.Count),
            ("lag", t => t.LagRecords),
            ("lag_time", t => Cell.Seconds(t.LagSeconds))
        );

    private static Grid PartitionGrid(MirrorStatus status) =>
        Grid.Of(
            status.Topics.SelectMany(topic => topic.Partitions.Select(partition => (topic.Name, Of: partition))),
            ("topic", p => p.Name),
            ("partition", p => p.Of.Partition),
            ("copied", p => p.Of.CopiedOffset),
            ("source", p => p.Of.SourceOffset),
            ("lag", p => p.Of.LagRecords),
            ("lag_time", p => Cell.Seconds(p.Of.LagSeconds)),
            ("problem", p => p.Of.Stopped ?? p.Of.Error)
        );

    private static Cell StateOf(string state) =>
        ((Cell)state).In(
            state switch
            {
                "copying" or "promoted" => Tone.Good,
                "failing" or "stopped" => Tone.Bad,
                _ => Tone.Warning,
            }
        );

    private static string LagOf(MirrorInfo mirror) =>
        mirror.LagRecords is { } records
            ? $"{Words.Count(records, "record")}, {Cell.Seconds(mirror.LagSeconds).Text}"
            : "unknown";

    private static string NamesOf(IReadOnlyList<string> names) =>
        string.Join(", ", names.Take(MaxNames)) + (names.Count > MaxNames ? $" and {names.Count - MaxNames} more" : "");

    private static Report Findings(Report report, string title, IReadOnlyList<MirrorFinding> findings, Tone tone) =>
        findings is []
            ? report
            : findings.Aggregate(report.Line().Line(title, Tone.Heading), (all, one) =>
                all.Line($"- {TextOf(one)}", tone)
            );
}
