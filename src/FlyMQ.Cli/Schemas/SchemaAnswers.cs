using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Schemas;

/// <summary>How <c>flymq-cli schemas</c> shows what the broker has answered.</summary>
internal static class SchemaAnswers
{
    /// <summary>The unchanged lines that are shown before and after a change.</summary>
    private const int Context = 3;

    public static Grid SubjectGrid(IEnumerable<SubjectInfo> subjects) =>
        Grid.Of(
            subjects,
            ("subject", s => s.Name),
            ("type", s => s.Latest?.Type),
            ("latest", s => s.Latest?.Version),
            ("id", s => s.Latest?.Id),
            ("versions", s => s.Versions),
            ("deleted", s => s.DeletedVersions),
            ("compatibility", s => s.Settings.Compatibility),
            ("mode", s => s.Settings.Mode)
        );

    public static Answer Of(SubjectInfo subject, IReadOnlyList<SchemaVersionInfo> versions) =>
        new(
            Json.ObjectOf(("subject", Json.Of(subject)), ("versions", Json.ArrayOf(versions))),
            VersionGrid(versions),
            new Report()
                .Facts([("subject", subject.Name), .. FactsOf(subject.Settings, "global")])
                .TableIfAny(VersionGrid(versions))
        );

    public static Answer Of(SchemaSettings settings) =>
        new(
            Json.Of(settings),
            Grid.Of(
                [settings],
                ("compatibility", s => s.Compatibility),
                ("policy", s => s.Policy),
                ("normalize", s => s.Normalize),
                ("mode", s => s.Mode),
                ("validate", s => s.Validate)
            ),
            new Report().Facts([.. FactsOf(settings, "default")])
        );

    public static Answer Of(RegisteredSchema registered) =>
        new(
            Json.Of(registered),
            Grid.Of(
                [registered],
                ("dry_run", r => r.DryRun),
                ("version", r => r.Version),
                ("id", r => r.Id),
                ("added", r => r.Added)
            ),
            new Report().Line(registered.Summary)
        );

    public static Answer Of(SchemaCheck check) =>
        new(
            Json.Of(check),
            Grid.Of(check.Problems, ("problem", problem => problem)),
            Verdict(ChangesOf(check.Diff), check.Summary, check.Problems)
        );

    public static Answer Of(SchemaComparison comparison)
    {
        var (from, to, diff, backward, forward) = comparison;
        var report = ChangesOf(diff);
        if (report.Lines.Count == 0)
        {
            report.Line($"Versions {from} and {to} have the same schema.");
        }

        Verdict(report, $"Version {to} {Can(backward)} read what version {from} has written.", backward);
        Verdict(report, $"Version {from} {Can(forward)} read what version {to} has written.", forward);
        return new(Json.Of(comparison), Grid.Of(diff, ("change", line => line[0] switch
                    {
                        '+' => "added",
                        '-' => "removed",
                        _ => "kept",
                    }), ("line", line => line[1..])), report);

        static string Can(IReadOnlyList<string> problems) => problems.Count == 0 ? "can" : "cannot";
    }

    /// <summary>A pipe gets the schema alone, and every character of it.</summary>
    public static void Show(Invocation run, SchemaDetail detail)
    {
        if (run.Format != Answer.TableFormat)
        {
            run.Show(new Answer(Json.Of(detail), VersionGrid([detail.Info])));
            return;
        }

        var info = detail.Info;
        run.Terminal.Tell(
            $"Version {info.Version} of {info.Subject}: {info.Type}, id {info.Id}{(info.Deleted ? ", soft-deleted" : "")}"
        );
        foreach (var (name, subject, version) in detail.References)
        {
            run.Terminal.Tell($"Refers to {name}={subject}:{version}");
        }

        foreach (var referrer in detail.ReferencedBy)
        {
            run.Terminal.Tell($"Version {referrer.Version} of {referrer.Subject} refers to it");
        }

        foreach (var line in detail.Schema.Split('\n'))
        {
            run.Terminal.WriteLine(line);
        }
    }

    private static Grid VersionGrid(IEnumerable<SchemaVersionInfo> versions) =>
        Grid.Of(
            versions,
            ("version", v => v.Version),
            ("id", v => v.Id),
            ("type", v => v.Type),
            ("guid", v => v.Guid),
            ("deleted", v => v.Deleted)
        );

    private static IEnumerable<(string Name, Cell Value)> FactsOf(SchemaSettings settings, string origin) =>
        new (string Name, string Value)[]
        {
            ("compatibility", settings.Compatibility),
            ("policy", settings.Policy),
            ("normalize", settings.Normalize ? "true" : "false"),
            ("mode", settings.Mode),
            ("validate", settings.Validate ? "true" : "false"),
        }.Select(fact =>
            (fact.Name, (Cell)(settings.Own.Contains(fact.Name) ? fact.Value : $"{fact.Value} ({origin})"))
        );

    private static Report ChangesOf(IReadOnlyList<string> diff)
    {
        var (report, last) = (new Report(), -1);
        foreach (var (index, line) in diff.Index())
        {
            if (
                Enumerable
                    .Range(index - Context, (2 * Context) + 1)
                    .All(near => diff.ElementAtOrDefault(near) is null or [' ', ..])
            )
            {
                continue;
            }

            if (index > last + 1)
            {
                report.Line($"  ({Words.Count(index - last - 1, "unchanged line")})");
            }

            report.Line(
                line.Insert(1, " "),
                line[0] switch
                {
                    '+' => Tone.Good,
                    '-' => Tone.Bad,
                    _ => Tone.Plain,
                }
            );
            last = index;
        }

        return report;
    }

    private static Report Verdict(Report report, string sentence, IReadOnlyList<string> problems)
    {
        if (report.Lines.Count > 0)
        {
            report.Line();
        }

        report.Line(sentence, problems.Count == 0 ? Tone.Good : Tone.Bad);
        return problems.Aggregate(report, (all, problem) => all.Line($"  {problem}"));
    }
}
