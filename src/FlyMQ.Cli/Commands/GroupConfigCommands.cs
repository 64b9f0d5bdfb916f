using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli groups configs</c> and <c>groups alter</c>.</summary>
internal static class GroupConfigCommands
{
    public static ApiCommand Configs() =>
        new("configs", "Lists a group's keys.", [Names.Group, Inputs.Filter], async run =>
        {
            var configs = await run.Api.ListAsync<ConfigInfo>(PathOf(run).With("q", run.Get(Inputs.Filter)));
            run.Show(Answer.Of(configs, TopicCommands.ConfigGrid, "No key was found."));
        });

    public static ApiCommand Alter()
    {
        return new(
            "alter",
            "Changes a group's keys, such as share.retry.backoff.ms. The group need not exist yet.",
            [Names.Group, ConfigInputs.Set, ConfigInputs.Reset, Inputs.DryRun],
            run =>
                ConfigInputs.ChangesOf(run) is { Count: > 0 } configs
                    ? SettingCommands.PatchAsync(run, PathOf(run), new ChangeConfigs(configs))
                    : throw new IOException("Say what to change: --config or --delete-config.")
        );
    }

    private static ApiPath PathOf(Invocation run) => ApiPath.Of("groups", run.Get(Names.Group), "configs");
}
