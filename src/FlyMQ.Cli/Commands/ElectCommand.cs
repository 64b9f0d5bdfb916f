using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli cluster elect</c>.</summary>
internal static class ElectCommand
{
    private static readonly Option<string?> Topic = Inputs.Text("--topic", "name", "Only this topic. Else all.");

    private static readonly Option<int[]> Partitions = Inputs.Partitions("Only these partitions of the topic.");

    private static readonly Option<bool> Unclean = Inputs.Flag(
        "--unclean",
        "Gives offline partitions to any replica that runs instead. Records that it lacks are lost."
    );

    public static Command Create() =>
        new ApiCommand(
            "elect",
            "Gives partitions back to their preferred leaders. Ends with 1 if one cannot have it.",
            [Topic, Partitions, Unclean, Inputs.DryRun, Inputs.Yes],
            RunAsync
        );

    private static async Task RunAsync(Invocation run)
    {
        var election = new HoldElection(TopicsOf(run), run.Get(Unclean));
        var isDryRun = run.Get(Inputs.DryRun);
        if (election.Unclean && !isDryRun && !run.Get(Inputs.Yes))
        {
            var preview = await SendAsync(run, election, isDryRun: true);
            if (preview.Partitions.All(p => p.Error is not null))
            {
                Show(run, preview);
                return;
            }

            await run.ConfirmAsync(AnswerOf(preview).ToReport(), "Hold an unclean election");
            // The yes is not for partitions that went offline while the question stood.
            election = election with
            {
                Topics = preview
                    .Partitions.GroupBy(p => p.Topic, p => p.Partition)
                    .ToDictionary(topic => topic.Key, IReadOnlyList<int>? (topic) => [.. topic]),
            };
        }

        Show(run, await SendAsync(run, election, isDryRun));
    }

    private static Dictionary<string, IReadOnlyList<int>?>? TopicsOf(Invocation run) =>
        (run.Get(Topic), run.All(Partitions)) switch
        {
            (null, []) => null,
            (null, _) => throw new IOException("--partition needs --topic."),
            (var topic, var partitions) => new() { [topic] = partitions is [] ? null : partitions },
        };

    private static Task<ElectionResult> SendAsync(Invocation run, HoldElection election, bool isDryRun) =>
        run.Api.SendAsync<ElectionResult>(
            HttpMethod.Post,
            new ApiPath("cluster/elections").With("dry_run", isDryRun),
            Json.Of(election)
        );

    private static void Show(Invocation run, ElectionResult result)
    {
        run.Show(AnswerOf(result));
        run.ExitCode = result.Partitions.Any(p => p.Error is not null) ? Exits.Bad : Exits.Ok;
    }

    private static Answer AnswerOf(ElectionResult result)
    {
        var grid = Grid.Of(
            result.Partitions,
            ("topic", p => p.Topic),
            ("partition", p => p.Partition),
            ("old_leader", p => p.OldLeader),
            ("leader", p => p.Leader),
            ("problem", p => ((Cell)p.Message).In(p.Error is null ? Tone.Plain : Tone.Bad))
        );
        return new Answer(Json.Of(result), grid, new Report().Line(result.Summary).TableIfAny(grid));
    }
}
