using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli groups why</c>.</summary>
internal static class WhyCommand
{
    public static ApiCommand Create() =>
        new("why", "Says why a group is late, with the evidence and the next step.", [Names.Group], async run =>
        {
            var diagnosis = await run.Api.GetAsync<GroupDiagnosis>(ApiPath.Of("groups", run.Get(Names.Group), "why"));
            run.Api.MissingNodes.UnionWith(diagnosis.MissingNodes);
            run.Show(new Answer(Json.Of(diagnosis), GridOf(diagnosis), ReportOf(diagnosis)));
        });

    private static Report ReportOf(GroupDiagnosis diagnosis)
    {
        var report = new Report();
        if (diagnosis.Causes.Count == 0)
        {
            report.Line(diagnosis.Summary, diagnosis.Status == "unclear" ? Tone.Warning : Tone.Good);
        }

        foreach (var cause in diagnosis.Causes)
        {
            Add(report, cause, cause.Summary, Tone.Bad);
        }

        foreach (var warning in diagnosis.Warnings)
        {
            Add(report, warning, $"Warning: {warning.Summary}", Tone.Warning);
        }

        return report;
    }

    public static void Add(Report report, Finding finding, string heading, Tone tone)
    {
        if (report.Lines.Count > 0)
        {
            report.Line();
        }

        report.Line(heading, tone);
        foreach (var evidence in finding.Evidence)
        {
            report.Line($"  - {evidence}");
        }

        report.Line($"  Next: {finding.NextStep}");
        foreach (var command in finding.Commands)
        {
            report.Line($"    {command}", Tone.Heading);
        }
    }

    /// <summary>A row for each finding, and one for the summary if there is no cause.</summary>
    private static Grid GridOf(GroupDiagnosis diagnosis) =>
        Grid.Of(
            diagnosis
                .Causes.DefaultIfEmpty()
                .Select(f => (Kind: diagnosis.Status, Finding: f))
                .Concat(diagnosis.Warnings.Select(f => (Kind: "warning", Finding: (Finding?)f))),
            ("status", row => row.Kind),
            ("reason", row => row.Finding?.Reason),
            ("summary", row => row.Finding?.Summary ?? diagnosis.Summary),
            ("topic", row => row.Finding?.Record?.Topic),
            ("partition", row => row.Finding?.Record?.Partition),
            ("offset", row => row.Finding?.Record?.Offset),
            ("evidence", row => string.Join(' ', row.Finding?.Evidence ?? [])),
            ("next_step", row => row.Finding?.NextStep)
        );
}
