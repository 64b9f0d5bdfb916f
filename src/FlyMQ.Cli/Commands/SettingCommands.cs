using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli cluster alter</c>, <c>log-levels</c> and <c>set-log-level</c>.</summary>
internal static class SettingCommands
{
    private const string LikeRoot = "default";

    private static readonly Option<long?> Node = Inputs.Number(
        "--node",
        "The node's id. Else the node that is asked.",
        0
    );

    public static Command Alter()
    {
        var node = Inputs.Number("--node", "Only this node. Its own value beats the one for all nodes.", 0);
        return new ApiCommand(
            "alter",
            "Changes dynamic keys of all nodes, under Kafka's names. They survive restarts.",
            [node, ConfigInputs.Set, ConfigInputs.Reset, Inputs.DryRun],
            run =>
            {
                var configs = ConfigInputs.ChangesOf(run);
                if (configs.Count == 0)
                {
                    throw new IOException("Say what to change: --config or --delete-config.");
                }

                var path = run.Get(node) is { } id ? ApiPath.Of("nodes", $"{id}", "configs") : "cluster/configs";
                return PatchAsync(run, path, new ChangeConfigs(configs));
            }
        );
    }

    public static Command LogLevels() =>
        new ApiCommand("log-levels", "Lists a node's loggers and their levels.", [Node, Inputs.Filter], async run =>
        {
            var path = (await LevelsPathAsync(run)).With("q", run.Get(Inputs.Filter));
            var levels = await run.Api.ListAsync<LogLevelInfo>(path);
            run.Show(Answer.Of(levels, LevelGrid, "No logger was found."));
        });

    public static Command SetLogLevel()
    {
        var level = new Argument<string>("level")
        {
            Description =
                $"trace, debug, info, warning, error or critical. With {LikeRoot} a logger follows root again.",
        };
        var loggers = Inputs.Texts(
            "--logger",
            "name",
            "A logger of \"cluster log-levels\". Else root, which all follow."
        );
        return new ApiCommand(
            "set-log-level",
            "Changes a node's log level until it restarts.",
            [level, loggers, Node, Inputs.DryRun],
            async run =>
            {
                var wanted = run.Get(level) == LikeRoot ? null : run.Get(level);
                if (wanted is null && !run.All(loggers).Any())
                {
                    throw new IOException($"{LikeRoot} needs --logger. Give root a level, such as info.");
                }

                var levels = Inputs.Unique(run.All(loggers).DefaultIfEmpty("root").Select(name => (name, wanted)));
                await PatchAsync(run, await LevelsPathAsync(run), new ChangeLogLevels(levels));
            }
        );
    }

    private static Grid LevelGrid(IEnumerable<LogLevelInfo> levels) =>
        Grid.Of(levels, ("logger", l => l.Logger), ("level", l => l.Level));

    private static async Task<ApiPath> LevelsPathAsync(Invocation run) =>
        ApiPath.Of("nodes", $"{run.Get(Node) ?? (await run.Api.GetAsync<Me>("me")).NodeId}", "log-levels");

    public static Task PatchAsync<T>(Invocation run, ApiPath path, T body) =>
        run.ChangeAsync(async dry =>
            Answer.Of(await run.Api.SendAsync<ChangeResult>(HttpMethod.Patch, path.With("dry_run", dry), Json.Of(body)))
        );
}
