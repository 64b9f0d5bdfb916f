using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Schemas;

/// <summary><c>flymq-cli schemas</c>, and those of its commands that only read.</summary>
internal static class SchemaCommands
{
    public static Argument<string> Subject { get; } =
        Names.Of<SubjectInfo>("subject", "subjects", subject => subject.Name);

    public static Command Create() =>
        new("schemas", "The schema registry: subjects, their versions and their settings.")
        {
            List(),
            Describe(),
            Show(),
            Diff(),
            SchemaChangeCommands.Check(),
            SchemaChangeCommands.Register(),
            SchemaChangeCommands.Alter(),
            SchemaChangeCommands.Delete(),
            ImportCommand.Create(),
        };

    public static Argument<string> OptionalSubject()
    {
        var subject = Names.Of<SubjectInfo>("subject", "subjects", one => one.Name);
        subject.Arity = ArgumentArity.ZeroOrOne;
        return subject;
    }

    private static ApiCommand List()
    {
        var deleted = Inputs.Flag("--deleted", "Also those whose versions are all soft-deleted.");
        return new("list", "Lists subjects.", [Inputs.Filter, deleted], async run =>
            run.Show(
                Answer.Of(
                    await run.Api.ListAsync<SubjectInfo>(
                        new ApiPath("subjects").With("q", run.Get(Inputs.Filter)).With("deleted", run.Get(deleted))
                    ),
                    SchemaAnswers.SubjectGrid,
                    "No subject was found. Register a schema: flymq-cli schemas register orders-value order.avsc"
                )
            )
        );
    }

    private static ApiCommand Describe()
    {
        var subject = OptionalSubject();
        return new(
            "describe",
            "Shows a subject's settings and versions. Without a subject, the global settings.",
            [subject],
            async run =>
                run.Show(
                    run.Get(subject) is { } name
                        ? SchemaAnswers.Of(
                            await run.Api.GetAsync<SubjectInfo>(ApiPath.Of("subjects", name)),
                            await run.Api.ListAsync<SchemaVersionInfo>(ApiPath.Of("subjects", name, "versions"))
                        )
                        : SchemaAnswers.Of(await run.Api.GetAsync<SchemaSettings>("schema-settings"))
                )
        );
    }

    private static ApiCommand Show()
    {
        var subject = OptionalSubject();
        var version = Inputs.Number("--version", "Else the latest.", min: 1);
        var id = Inputs.Number("--id", "Instead of a subject: the id that a record has.", min: 0);
        return new(
            "show",
            "Prints a schema, as a file that can be registered again.",
            [subject, version, id],
            async run =>
            {
                var path = (run.Get(subject), run.Get(version), run.Get(id)) switch
                {
                    ({ } name, var number, null) => VersionPath(name, number),
                    (null, null, { } wanted) => await PathOfIdAsync(run, wanted),
                    _ => throw new IOException("Name either a subject, perhaps with --version, or --id."),
                };
                SchemaAnswers.Show(run, await run.Api.GetAsync<SchemaDetail>(path));
            }
        );
    }

    private static ApiCommand Diff()
    {
        var from = Inputs.Number("--from", "A version. Else the one before --to.", min: 1);
        var to = Inputs.Number("--to", "A version. Else the latest.", min: 1);
        return new(
            "diff",
            "Compares two versions, and says which can read the other's records.",
            [Subject, from, to],
            async run =>
                run.Show(
                    SchemaAnswers.Of(
                        await run.Api.GetAsync<SchemaComparison>(
                            ApiPath
                                .Of("subjects", run.Get(Subject), "diff")
                                .With("from", run.Get(from))
                                .With("to", run.Get(to))
                        )
                    )
                )
        );
    }

    /// <param name="number">Null for the latest.</param>
    public static ApiPath VersionPath(string subject, long? number) =>
        ApiPath.Of("subjects", subject, number is null ? "versions/latest" : $"versions/{number}");

    private static async Task<ApiPath> PathOfIdAsync(Invocation run, long id) =>
        (await run.Api.ListAsync<SchemaVersionInfo>(new ApiPath("schemas").With("id", id))).MinBy(use => use.Deleted)
            is { } found
            ? VersionPath(found.Subject, found.Version)
            : throw new IOException($"No subject that you may see has a schema with the id {id}.");
}
