using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using static FlyMQ.Cli.Schemas.SchemaCommands;

namespace FlyMQ.Cli.Schemas;

/// <summary>The commands of <c>flymq-cli schemas</c> that bring a schema, or change a subject.</summary>
internal static class SchemaChangeCommands
{
    private static readonly Option<bool> Normalize = Inputs.Flag(
        "--normalize",
        "Ignores the order of keys and fields."
    );

    public static ApiCommand Check() =>
        new(
            "check",
            "Says whether a schema may become the next version, and why not. Ends with 1 if it may not.",
            [Subject, .. SchemaFile.Symbols, Normalize],
            async run =>
            {
                var check = await PostAsync<SchemaCheck>(
                    run,
                    "check",
                    await SchemaFile.ReadAsync(run),
                    isDryRun: false
                );
                run.Show(SchemaAnswers.Of(check));
                run.ExitCode = check.Compatible ? Exits.Ok : Exits.Bad;
            }
        );

    public static ApiCommand Register() =>
        new(
            "register",
            "Makes a schema the next version, unless the subject has it.",
            [Subject, .. SchemaFile.Symbols, Normalize, Inputs.DryRun],
            async run =>
            {
                var schema = await SchemaFile.ReadAsync(run);
                await run.ChangeAsync(async dry =>
                    SchemaAnswers.Of(await PostAsync<RegisteredSchema>(run, "versions", schema, dry))
                );
            }
        );

    public static ApiCommand Alter()
    {
        var subject = OptionalSubject();
        var global = Inputs.Flag("--global", "Instead of a subject: for all that lack their own.");
        var level = Inputs.Text(
            "--compatibility",
            "level",
            "BACKWARD, FORWARD, FULL, each also with _TRANSITIVE, or NONE."
        );
        var policy = Inputs.Text(
            "--policy",
            "STRICT|LENIENT",
            "LENIENT lets an open object of JSON Schema gain properties."
        );
        var normalize = Inputs.Text(
            "--normalize",
            "true|false",
            "Whether registrations ignore the order of keys and fields."
        );
        var validate = Inputs.Text("--validate", "true|false", "Whether new schemas need valid names and defaults.");
        var mode = Inputs.Text("--mode", "mode", "READWRITE, READONLY or IMPORT.");
        var force = Inputs.Flag("--force", "Enters the mode IMPORT although there are schemas.");
        return new(
            "alter",
            "Changes the level or the mode. With the value default, a setting is inherited again.",
            [subject, global, level, policy, normalize, validate, mode, force, Inputs.DryRun],
            run =>
            {
                var path = (run.Get(subject), run.Get(global)) switch
                {
                    ({ } name, false) => ApiPath.Of("subjects", name, "settings"),
                    (null, true) => new ApiPath("schema-settings"),
                    _ => throw new IOException("Name either a subject or --global."),
                };
                var change = new ChangeSchemaSettings(
                    run.Get(level),
                    run.Get(policy),
                    run.Get(normalize),
                    run.Get(mode),
                    run.Get(validate)
                );
                return run.ChangeAsync(async dry =>
                    Answer.Of(
                        await run.Api.SendAsync<ChangeResult>(
                            HttpMethod.Patch,
                            path.With("force", run.Get(force)).With("dry_run", dry),
                            Json.Of(change)
                        )
                    )
                );
            }
        );
    }

    public static ApiCommand Delete()
    {
        var version = Inputs.Number("--version", "Else all versions.", min: 1);
        var permanent = Inputs.Flag(
            "--permanent",
            "Removes what is soft-deleted. Records with its id cannot be read any more."
        );
        return new(
            "delete",
            "Soft-deletes a subject or a version. Its records stay readable.",
            [Subject, version, permanent, Inputs.Yes, Inputs.DryRun],
            run =>
            {
                var (name, number) = (run.Get(Subject), run.Get(version));
                var path = number is null ? ApiPath.Of("subjects", name) : VersionPath(name, number);
                return run.DeleteAsync(
                    path.With("permanent", run.Get(permanent)),
                    $"Delete {(number is null ? "the subject" : $"version {number} of")} {name}{(run.Get(permanent) ? " permanently" : "")}"
                );
            }
        );
    }

    private static async Task<T> PostAsync<T>(Invocation run, string part, NewSchema schema, bool isDryRun)
    {
        var path = ApiPath.Of("subjects", run.Get(Subject), part).With("normalize", run.Get(Normalize));
        try
        {
            return await run.Api.SendAsync<T>(HttpMethod.Post, path.With("dry_run", isDryRun), Json.Of(schema));
        }
        catch (ApiException invalid) when (invalid.Status == 400 && schema.References is [])
        {
            if (await LatestReferencesAsync(run) is not [_, ..] references)
            {
                throw;
            }

            var written = references.Select(one => $"{one.Name}={one.Subject}:{one.Version}");
            throw new IOException(
                $"{invalid.Message} A new version needs its own --reference. The latest has: {string.Join(", ", written)}",
                invalid
            );
        }
    }

    private static async Task<IReadOnlyList<SchemaReference>> LatestReferencesAsync(Invocation run)
    {
        try
        {
            return (await run.Api.GetAsync<SchemaDetail>(VersionPath(run.Get(Subject), null))).References;
        }
        catch (ApiException error) when (error.Status is 400 or 404)
        {
            return [];
        }
    }
}
