using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli cluster balance</c>, <c>drain</c> and <c>moves</c>. The cluster moves; these only watch.</summary>
internal static class MoveCommands
{
    private const string GoOn = "The moves go on. To stop them: flymq-cli cluster moves --cancel";

    private static readonly ApiPath PlanPath = "cluster/plan",
        MovesPath = "cluster/moves";

    private static readonly Option<string?> Throttle = Inputs.Text(
        "--throttle",
        "bytes",
        "The most that each node takes in a second, such as 50MiB; or none."
    );

    private static readonly Option<bool> NoWait = Inputs.Flag("--no-wait", "Ends once the moves have started.");

    public static Command Balance()
    {
        var replicas = Inputs.Number("--replicas", "Partitions with fewer replicas get this many.", 1, short.MaxValue);
        return new ApiCommand(
            "balance",
            "Spreads replicas and leaders evenly over racks and nodes.",
            [replicas, Throttle, NoWait, Inputs.DryRun, Inputs.Yes],
            async run =>
            {
                if (await MoveAsync(run, PlanPath.With("replicas", run.Get(replicas))))
                {
                    run.Terminal.Tell("All moves are complete.");
                }
            }
        );
    }

    public static Command Drain()
    {
        var nodes = new Argument<string[]>("node")
        {
            Description = "The ids of nodes, up or down.",
            Arity = ArgumentArity.OneOrMore,
        };
        return new ApiCommand(
            "drain",
            "Cordons a node, and moves all its replicas to the others.",
            [nodes, Throttle, NoWait, Inputs.DryRun, Inputs.Yes],
            async run =>
            {
                var path = run.Get(nodes).Aggregate(PlanPath, (plan, node) => plan.With("drain", node));
                // A topic that was created meanwhile may have got replicas there.
                while (await MoveAsync(run, path, isDrain: true))
                {
                    using var polling = new Polling(run);
                    if (await polling.AskAsync(() => run.Api.GetAsync<MovePlan>(path)) is { Moves: [] } rest)
                    {
                        TellDrained(run, string.Join(" and ", run.Get(nodes)), rest);
                        return;
                    }
                }
            }
        );
    }

    public static Command Moves()
    {
        var wait = Inputs.Flag("--wait", "Shows their progress until none is left.");
        var cancel = Inputs.Flag("--cancel", "Cancels them. Their partitions keep the replicas that they had.");
        return new ApiCommand(
            "moves",
            "Shows, throttles or cancels the moves under way.",
            [wait, cancel, Throttle, Inputs.DryRun, Inputs.Yes],
            async run =>
            {
                await (
                    (run.Get(cancel), run.Get(Throttle)) switch
                    {
                        (true, not null) => throw new IOException("Give either --cancel or --throttle."),
                        (true, null) => run.DeleteAsync(MovesPath, "Cancel the moves"),
                        (false, not null) => ThrottleAsync(run, new ThrottleMoves(Rates.Of(run, Throttle))),
                        (false, null) => ListAsync(run),
                    }
                );
                if (run.Get(wait) && !run.Get(Inputs.DryRun))
                {
                    using var polling = new Polling(run);
                    await FollowAsync(run, polling, totalBytes: 0);
                }
            }
        );
    }

    private static void TellDrained(Invocation run, string nodes, MovePlan rest)
    {
        if (MoveAnswers.Staying(rest) is { } staying)
        {
            run.Terminal.Tell($"flymq-cli: Node {nodes} is not empty. {staying}");
            run.ExitCode = Exits.Bad;
        }
        else
        {
            run.Terminal.Tell($"No replica is left on node {nodes}.");
        }
    }

    private static async Task ListAsync(Invocation run) =>
        run.Show(MoveAnswers.Of(await run.Api.GetAsync<MoveProgress>(MovesPath.With("limit", int.MaxValue))));

    private static Task ThrottleAsync(Invocation run, ThrottleMoves body) =>
        run.ChangeAsync(async dry =>
            Answer.Of(
                await run.Api.SendAsync<ChangeResult>(HttpMethod.Patch, MovesPath.With("dry_run", dry), Json.Of(body))
            )
        );

    /// <summary>Shows a plan, and carries out that very plan.</summary>
    /// <returns>True if it has seen the moves complete.</returns>
    private static async Task<bool> MoveAsync(Invocation run, ApiPath planPath, bool isDrain = false)
    {
        var rate = Rates.Of(run, Throttle);
        var plan = await run.Api.GetAsync<MovePlan>(planPath);
        var start = new StartMoves(plan.Moves, rate) { Cordon = plan.Cordon };
        run.Show(MoveAnswers.Of(plan));
        run.Terminal.Output.Flush();
        if (isDrain && plan.Cordon is null)
        {
            run.Terminal.Tell(
                "flymq-cli: This broker's release cannot cordon a node, so new replicas may fill it again."
            );
        }

        if (run.Get(Inputs.DryRun))
        {
            await SendAsync(run, start, isDryRun: true);
            return false;
        }

        if (plan.Moves.Count > 0 && !run.Get(Inputs.Yes))
        {
            await run.ConfirmAsync(new Report(), "Start these moves");
        }

        using var polling = new Polling(run);
        await polling.AskAsync(() => SendAsync(run, start, isDryRun: false));
        if (run.Get(NoWait))
        {
            run.ExitCode = plan.Offline is [_, ..] ? Exits.Bad : run.ExitCode;
            return false;
        }

        await FollowAsync(run, polling, plan.Bytes);
        if (!await polling.AskAsync(() => IsCarriedOutAsync(run, plan)))
        {
            polling.Tell("flymq-cli: Not all of the plan was carried out: moves were cancelled, or given other nodes.");
            run.ExitCode = Exits.Bad;
        }

        return run.ExitCode == Exits.Ok;
    }

    private static Task<StartedMoves> SendAsync(Invocation run, StartMoves start, bool isDryRun) =>
        run.Api.SendAsync<StartedMoves>(HttpMethod.Post, MovesPath.With("dry_run", isDryRun), Json.Of(start));

    private static async Task<bool> IsCarriedOutAsync(Invocation run, MovePlan plan)
    {
        try
        {
            return (await SendAsync(run, new StartMoves(plan.Moves), isDryRun: true)).Partitions == 0;
        }
        catch (ApiException error) when (error.Status == 409)
        {
            // Only a move that is still to be made can be refused.
            return false;
        }
    }

    private static async Task FollowAsync(Invocation run, Polling polling, long totalBytes)
    {
        try
        {
            while (
                await polling.AskAsync(() => run.Api.GetAsync<MoveProgress>(MovesPath.With("limit", 0)))
                    is { Partitions: > 0 } progress
            )
            {
                if (MoveAnswers.Obstacle(progress) is { } obstacle)
                {
                    polling.Tell(obstacle);
                }

                totalBytes = Math.Max(totalBytes, progress.Bytes);
                polling.Report(MoveAnswers.Bar(progress, totalBytes));
                await polling.PauseAsync();
            }
        }
        catch (OperationCanceledException)
        {
            polling.Tell(GoOn);
            throw;
        }
    }
}
