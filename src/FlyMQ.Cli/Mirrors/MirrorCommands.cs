using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Commands;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Mirrors.Settings;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Mirrors;

/// <summary><c>flymq-cli mirror</c>.</summary>
internal static class MirrorCommands
{
    private const string All = ".*";

    public static Argument<string> Name { get; } = Names.Of<MirrorInfo>("mirror", "mirrors", mirror => mirror.Name);

    private static readonly Option<string?> From = Inputs.Text(
            "--from",
            "host:port",
            "Brokers of the source, with commas between them. Else bootstrap.servers of --properties."
        ),
        Properties = Inputs.Text(
            "--properties",
            "file",
            "The settings of a Java or librdkafka client of the source: TLS, certificates and login."
        ),
        Topics = Inputs.Text("--topics", "pattern", "A regular expression for the topics' whole names. At first: all."),
        Groups = Inputs.Text("--groups", "pattern", "The same for the groups whose offsets follow. '' for none."),
        Throttle = Inputs.Text("--throttle", "bytes", "The most that is copied in a second, such as 50MiB; or none.");

    private static readonly Option<bool> Acls = Inputs.Flag("--acls", "Copies the source's access rules too."),
        Users = Inputs.Flag("--users", "Copies the users of a FlyMQ too, with their passwords."),
        Quotas = Inputs.Flag("--quotas", "Copies the source's quotas too.");

    public static Command Create() =>
        new("mirror", "Live copies of the topics of Kafka or another FlyMQ, with the same offsets.")
        {
            CreateOne(),
            List(),
            Status(),
            PromoteCommand.Create(),
            Pause("pause", "Stops copying for a while. The topics stay read-only.", isPaused: true),
            Pause("resume", "Goes on copying after a pause.", isPaused: false),
            Update(),
            Retry(),
            new ApiCommand(
                "delete",
                "Forgets a mirror and its credentials. Its topics must be promoted or deleted.",
                [Name, Inputs.DryRun, Inputs.Yes],
                run => run.DeleteAsync(PathOf(run), $"Delete the mirror {run.Get(Name)}")
            ),
        };

    public static ApiPath PathOf(Invocation run, string? part = null) => ApiPath.Of("mirrors", run.Get(Name), part);

    private static ApiCommand CreateOne()
    {
        var name = new Argument<string>("mirror") { Description = "A name for the mirror." };
        return new(
            "create",
            "Begins to copy topics, their configurations, schemas and groups' offsets. --dry-run is the check before a move.",
            [
                name,
                From,
                Properties,
                Topics,
                Groups,
                Acls,
                Users,
                Quotas,
                .. SchemaOptions.All,
                Throttle,
                Inputs.DryRun,
            ],
            async run =>
            {
                var body = new CreateMirror(
                    run.Get(name),
                    SourceOf(run, usualBootstrap: null),
                    run.Get(Topics) ?? All,
                    run.Get(Groups) ?? All,
                    run.Get(Acls),
                    run.Get(Quotas),
                    Rates.Of(run, Throttle) ?? 0,
                    Users: run.Get(Users),
                    Schemas: Either(run, SchemaOptions.On, SchemaOptions.Off),
                    SchemasFrom: await SchemaOptions.RegistryAsync(run)
                );
                var path = new ApiPath("mirrors").With("dry_run", run.Get(Inputs.DryRun));
                var plan = await run.Api.SendAsync<MirrorPlan>(HttpMethod.Post, path, Json.Of(body));
                run.Show(MirrorAnswers.Of(plan));
                run.ExitCode = plan.Problems is [] ? Exits.Ok : Exits.Bad;
            }
        );
    }

    private static ApiCommand List() =>
        new("list", "Shows the mirrors with their states and lags.", [], async run =>
            run.Show(MirrorAnswers.Of(await run.Api.ListAsync<MirrorInfo>("mirrors")))
        );

    private static ApiCommand Status()
    {
        var partitions = Inputs.Flag("--partitions", "Shows each partition, with its offsets here and at the source.");
        var watch = Inputs.Flag("--watch", "Updates until Ctrl-C.");
        return new(
            "status",
            "Shows a mirror's lag in records and seconds, and what is in the way.",
            [Name, partitions, watch, Watch.Interval, Watch.Count],
            async run =>
            {
                if (run.Get(watch) || run.Get(Watch.Interval) is not null || run.Get(Watch.Count) is not null)
                {
                    await Watch.RunAsync(run, async () => MirrorAnswers.Of(await AskAsync(), run.Get(partitions)));
                    return;
                }

                var status = await AskAsync();
                run.Show(MirrorAnswers.Of(status, run.Get(partitions)));
                run.ExitCode = status.Problems is [] ? Exits.Ok : Exits.Bad;

                async Task<MirrorStatus> AskAsync()
                {
                    var answer = await run.Api.GetAsync<MirrorStatus>(PathOf(run));
                    run.Api.MissingNodes.UnionWith(answer.MissingNodes);
                    return answer;
                }
            }
        );
    }

    private static ApiCommand Pause(string name, string about, bool isPaused) =>
        new(name, about, [Name, Inputs.DryRun], run => ChangeAsync(run, new ChangeMirror(Paused: isPaused)));

    private static ApiCommand Update()
    {
        var noAcls = Inputs.Flag("--no-acls", "Copies no more access rules.");
        var noUsers = Inputs.Flag("--no-users", "Copies no more users.");
        var noQuotas = Inputs.Flag("--no-quotas", "Copies no more quotas.");
        var acceptRestore = Inputs.Flag(
            "--accept-restore",
            "Follows a source that was restored from a backup, with its older rules, users, schemas and offsets."
        );
        return new(
            "update",
            "Changes a mirror's throttle, patterns, addresses or credentials. What is not named stays.",
            [
                Name,
                From,
                Properties,
                Topics,
                Groups,
                Acls,
                noAcls,
                Users,
                noUsers,
                Quotas,
                noQuotas,
                .. SchemaOptions.All,
                Throttle,
                acceptRestore,
                Inputs.DryRun,
            ],
            async run =>
            {
                var change = new ChangeMirror(
                    Topics: run.Get(Topics),
                    Groups: run.Get(Groups),
                    Acls: Either(run, Acls, noAcls),
                    Quotas: Either(run, Quotas, noQuotas),
                    ThrottleBytesPerSecond: run.Get(Throttle) is null ? null : Rates.Of(run, Throttle) ?? 0,
                    Users: Either(run, Users, noUsers),
                    Schemas: Either(run, SchemaOptions.On, SchemaOptions.Off),
                    SchemasFrom: await SchemaOptions.RegistryAsync(run),
                    AcceptRestore: run.Get(acceptRestore)
                );
                if (run.Get(From) is not null || run.Get(Properties) is not null)
                {
                    var present = (await run.Api.GetAsync<MirrorStatus>(PathOf(run))).Mirror;
                    if (run.Get(Properties) is null && present.Security != "plain text")
                    {
                        throw new IOException(
                            $"Add --properties. The stored settings ({present.Security}) never go to a new address."
                        );
                    }

                    change = change with { Source = SourceOf(run, present.Bootstrap) };
                }

                await ChangeAsync(
                    run,
                    change == new ChangeMirror()
                        ? throw new IOException("Name what to change. See: flymq-cli mirror update --help")
                        : change
                );
            }
        );
    }

    private static ApiCommand Retry()
    {
        var topics = Inputs.Texts("--topic", "name", "One of the mirror's topics.").Needed();
        return new(
            "retry",
            "Has a topic's stopped partitions try again. A topic that was deleted here is copied anew.",
            [Name, topics, Inputs.DryRun],
            run => ChangeAsync(run, new ChangeMirror(Retry: run.All(topics)))
        );
    }

    private static bool? Either(Invocation run, Option<bool> on, Option<bool> off) =>
        (run.Get(on), run.Get(off)) switch
        {
            (true, true) => throw new IOException($"Give either {on.Name} or {off.Name}."),
            (false, false) => null,
            (var isOn, _) => isOn,
        };

    private static Task ChangeAsync(Invocation run, ChangeMirror body) =>
        run.ChangeAsync(async dry =>
            Answer.Of(
                await run.Api.SendAsync<ChangeResult>(HttpMethod.Patch, PathOf(run).With("dry_run", dry), Json.Of(body))
            )
        );

    private static MirrorSource SourceOf(Invocation run, string? usualBootstrap)
    {
        var file = run.Get(Properties) is { } path
            ? ClientProperties.Read(GivenPaths.Read(path, Properties.Name))
            : null;
        var source = SourceSettings.Of(run.Get(From), file, usualBootstrap);
        if (file?.Ignored.Select(property => property.Key).ToList() is [_, ..] ignored)
        {
            var protocol = (source.Sasl is null ? "" : "SASL_") + (source.Tls is null ? "PLAINTEXT" : "SSL");
            run.Terminal.Tell(
                $"flymq-cli: With security.protocol={protocol}, a mirror ignores {string.Join(", ", ignored)}."
            );
        }

        return source;
    }
}
