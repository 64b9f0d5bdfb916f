using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Admin.Contracts.Registries;
using FlyMQ.Base.Text;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Cli.Records;
using FlyMQ.Cli.Terminals;

namespace FlyMQ.Cli.Schemas;

/// <summary><c>flymq-cli schemas import</c>.</summary>
internal static class ImportCommand
{
    private static readonly Option<string?> From = Inputs
        .Text("--from", "url", "The other registry, for example http://registry:8081.")
        .Needed();

    private static readonly Option<string?> FromUser = Inputs.Text(
        "--from-user",
        "name",
        "A user or API key of the other registry. Asks for the password, or reads a line of standard input."
    );

    public static ApiCommand Create() =>
        new(
            "import",
            "Copies another registry with its ids, versions and levels. Can be repeated.",
            [From, FromUser, Inputs.DryRun],
            RunAsync
        );

    private static async Task RunAsync(Invocation run)
    {
        // The message leaves the text out, because it may hold a password.
        var url = ApiOptions.IsUrl(run.Get(From)!)
            ? new Uri(run.Get(From)!)
            : throw new IOException("--from is no address. Write it like http://registry:8081.");
        // Nobody should wait for a long download, only to learn that the broker is down or too old.
        await run.Api.GetAsync<Page<SubjectInfo>>(new ApiPath("subjects").With("limit", 1));
        using var source = new SourceRegistry(url, await LoginAsync(run, url), From.Name, FromUser.Name);
        var copy = new RegistryCopy(run.Api, run.Get(Inputs.DryRun));
        using (var progress = new ProgressLine(run.Terminal, ProgressLine.UsualDelay))
        {
            var (versions, settings) = await ReadAsync(source, progress, run.Cancellation);
            await WriteAsync(copy, versions, settings, progress);
        }

        run.Show(AnswerOf(copy, run.Get(Inputs.DryRun)));
        run.ExitCode = copy.Refusals.Count == 0 ? Exits.Ok : Exits.Bad;
    }

    private static async Task<string?> LoginAsync(Invocation run, Uri url) =>
        run.Get(FromUser) is { } user ? $"{user}:{await PasswordAsync(run, user, url)}"
        : url.UserInfo.Length > 0 ? Uri.UnescapeDataString(url.UserInfo)
        : null;

    /// <summary>Asks for the password of a registry's user, or reads a line of standard input.</summary>
    public static async Task<string> PasswordAsync(Invocation run, string user, Uri url) =>
        run.Terminal.IsInputTerminal
            ? await run.Terminal.ReadSecretAsync($"Password of {user} at {url.Authority}:", run.Cancellation)
            : WrittenText.WithoutLineEnd(
                WrittenText.Read(
                    await InputBuffer.ReadShortAsync(run.Terminal.Input, isOneLine: false, run.Cancellation),
                    "The password"
                )
            );

    private static async Task<(List<SourceVersion> Versions, List<SourceSettings> Settings)> ReadAsync(
        SourceRegistry source,
        ProgressLine progress,
        CancellationToken cancellation
    )
    {
        var (subjects, versions, settings) = (
            await source.SubjectsAsync(cancellation),
            new List<SourceVersion>(),
            new List<SourceSettings?>()
        );
        foreach (var (index, subject) in subjects.Index())
        {
            progress.Report($"Reading subject {index + 1} of {subjects.Count}");
            versions.AddRange(await source.VersionsAsync(subject, cancellation));
            settings.Add(await source.SettingsAsync(subject, cancellation));
        }

        settings.Add(await source.SettingsAsync(subject: null, cancellation));
        return (versions, [.. settings.OfType<SourceSettings>()]);
    }

    private static async Task WriteAsync(
        RegistryCopy copy,
        List<SourceVersion> versions,
        List<SourceSettings> settings,
        ProgressLine progress
    )
    {
        try
        {
            foreach (var (index, version) in ImportOrder.Of(versions).Index())
            {
                progress.Report($"Copying version {index + 1} of {versions.Count}");
                await copy.CopyAsync(version);
            }

            await copy.FinishAsync();
            foreach (var one in settings)
            {
                await copy.CopyAsync(one);
            }
        }
        catch (ApiException error)
        {
            throw new IOException(
                $"The import has ended after {copy.Added + copy.Present} of {Words.Count(versions.Count, "version")}. It can be repeated. {error.Message}",
                error
            );
        }
    }

    private static Answer AnswerOf(RegistryCopy copy, bool isDryRun)
    {
        var report = copy.Refusals.Aggregate(new Report(), (all, refusal) => all.Line(refusal, Tone.Bad));
        report.Line(
            $"{(isDryRun ? "Would add" : "Added")} {Words.Count(copy.Added, "version")}, {(isDryRun ? "and soft-delete" : "and soft-deleted")} {copy.SoftDeleted}. "
                + $"Here already: {copy.Present}. Refused: {copy.Refusals.Count}."
        );
        return new Answer(
            json =>
            {
                json.WriteStartObject();
                json.WriteBoolean("dry_run", isDryRun);
                json.WriteNumber("added", copy.Added);
                json.WriteNumber("present", copy.Present);
                json.WriteNumber("soft_deleted", copy.SoftDeleted);
                json.WriteStartArray("refusals");
                copy.Refusals.ForEach(json.WriteStringValue);
                json.WriteEndArray();
                json.WriteEndObject();
            },
            Grid.Of(
                [copy],
                ("dry_run", _ => isDryRun),
                ("added", c => c.Added),
                ("present", c => c.Present),
                ("soft_deleted", c => c.SoftDeleted),
                ("refused", c => c.Refusals.Count)
            ),
            report
        );
    }
}
