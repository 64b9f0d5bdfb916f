using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli cluster can-stop</c>, <c>cordon</c>, <c>uncordon</c>, <c>finalize</c> and <c>remove</c>.</summary>
internal static class NodeCommands
{
    private static readonly Argument<string> Node = new("node") { Description = "The node's id." };

    public static Command CanStop()
    {
        var wait = Inputs.Flag("--wait", "Waits until it is safe.");
        return new ApiCommand(
            "can-stop",
            "Says whether clients can go on without a node. Ends with 1 if not.",
            [Node, wait],
            async run =>
            {
                var path = ApiPath.Of("nodes", run.Get(Node), "can-stop");
                var verdict = await (run.Get(wait) ? UntilSafeAsync(run, path) : run.Api.GetAsync<StopVerdict>(path));
                var reasons = Grid.Of(verdict.Reasons, ("reason", r => r.Reason), ("message", r => r.Message));
                var report = verdict.CanStop
                    ? new Report().Line($"Node {verdict.Node} can be stopped.", Tone.Good)
                    : new Report().Line($"Node {verdict.Node} cannot be stopped safely now.", Tone.Bad).Table(reasons);
                run.Show(new Answer(Json.Of(verdict), reasons, report));
                run.ExitCode = verdict.CanStop ? Exits.Ok : Exits.Bad;
            }
        );
    }

    public static Command FinalizeUpgrade() =>
        new ApiCommand(
            "finalize",
            "Raises metadata.version once all nodes are upgraded. There is no way back.",
            [Inputs.DryRun, Inputs.Yes],
            run =>
                run.ChangeAsync(
                    async dry =>
                        Answer.Of(
                            await run.Api.SendAsync<ChangeResult>(
                                HttpMethod.Post,
                                new ApiPath("cluster/finalize").With("dry_run", dry)
                            )
                        ),
                    "Finalize the upgrade"
                )
        );

    public static Command Remove() =>
        new ApiCommand(
            "remove",
            "Forgets a node that was drained and stopped.",
            [Node, Inputs.DryRun, Inputs.Yes],
            run => run.DeleteAsync(ApiPath.Of("nodes", run.Get(Node)), $"Remove node {run.Get(Node)}")
        );

    public static Command Cordon() =>
        ChangeCordon("cordon", "Keeps new replicas off a node. It keeps those that it has.", HttpMethod.Put);

    public static Command Uncordon() =>
        ChangeCordon("uncordon", "Lets a node that was cordoned or drained get replicas again.", HttpMethod.Delete);

    private static ApiCommand ChangeCordon(string name, string about, HttpMethod method) =>
        new(name, about, [Node, Inputs.DryRun], run =>
        {
            var path = ApiPath.Of("nodes", run.Get(Node), "cordon");
            return run.ChangeAsync(async dry =>
                Answer.Of(await run.Api.SendAsync<ChangeResult>(method, path.With("dry_run", dry)))
            );
        });

    private static async Task<StopVerdict> UntilSafeAsync(Invocation run, ApiPath path)
    {
        using var polling = new Polling(run);
        while (true)
        {
            var verdict = await polling.AskAsync(() => run.Api.GetAsync<StopVerdict>(path));
            if (verdict.CanStop)
            {
                return verdict;
            }

            polling.Tell($"Waiting. {string.Join(' ', verdict.Reasons.Select(r => r.Message))}");
            await polling.PauseAsync();
        }
    }
}
