using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Commands;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Jobs;

/// <summary><c>flymq-cli queues</c>. A queue has the name of its share group.</summary>
internal static class QueuesCommand
{
    private const int UsualLimit = 20;

    public static Command Create() =>
        new("queues", "Queues of jobs, and the jobs that they have given up.")
        {
            List(),
            Describe(),
            CreateQueueCommand.Create(),
            DeadJobCommands.Redrive(),
            DeadJobCommands.Discard(),
        };

    private static ApiCommand List() =>
        new("list", "Lists the share groups with their jobs.", [Inputs.Filter], async run =>
        {
            List<(GroupInfo Group, QueueInfo Queue)> queues = [];
            var groups = await run.Api.ListAsync<GroupInfo>(new ApiPath("groups").With("q", run.Get(Inputs.Filter)));
            foreach (var group in groups.Where(group => group.Type == "share"))
            {
                try
                {
                    queues.Add((group, await QueueCommands.GetAsync(run.Api, group.Id)));
                }
                catch (ApiException error) when (error.Error == "GROUP_ID_NOT_FOUND")
                {
                    // The group was deleted after the list was made.
                }
            }

            var grid = Grid.Of(
                queues,
                ("queue", q => q.Group.Id),
                ("workers", q => q.Group.Members),
                ("waiting", q => QueueCommands.WaitingOf(q.Queue)),
                ("blocked", q => q.Queue.Records.Blocked),
                ("delayed", q => q.Queue.Records.Delayed),
                ("backoff", q => q.Queue.Records.Backoff),
                ("in_flight", q => q.Queue.Records.InFlight),
                ("dying", q => q.Queue.Records.Dying),
                ("dead", q => Cell.Faults(q.Queue.Records.Dead, Tone.Warning)),
                ("topics", q => Cell.List(q.Queue.Partitions.Select(p => p.Topic).Union(q.Group.Topics)))
            );
            var json = Json.Array(
                queues.Select(q => Json.ObjectOf(("group", Json.Of(q.Group)), ("queue", Json.Of(q.Queue))))
            );
            run.Show(
                new Answer(json, grid) { IfEmpty = "No queue was found. Create one: flymq-cli queues create NAME" }
            );
        });

    private static ApiCommand Describe()
    {
        var limit = Inputs.Number("--limit", $"The most dead jobs; {UsualLimit} by default.", 1).Or("-n");
        return new(
            "describe",
            "Counts a queue's jobs, and lists the dead ones with their reasons and records.",
            [Names.Queue, .. DeadJobCommands.Filters, limit],
            async run =>
            {
                var id = run.Get(Names.Queue);
                var queue = await QueueCommands.GetAsync(run.Api, id);
                var group = (await run.Api.GetAsync<GroupDetail>(ApiPath.Of("groups", id))).Group;
                var dead = await DeadJobList.ReadAsync(run, run.Get(limit) ?? UsualLimit);
                var report = new Report().Facts([
                    ("Queue", id),
                    ("Workers", group.Members),
                    .. QueueCommands.FactsOf(queue),
                ]);
                run.Show(
                    new Answer(
                        Json.ObjectOf(("group", Json.Of(group)), ("queue", Json.Of(queue)), ("dead", dead.ToJson())),
                        dead.ToCsv(),
                        QueueCommands.AddTo(report, queue).TableIfAny(dead.ToTable())
                    )
                );
                foreach (var note in dead.Notes)
                {
                    run.Terminal.Tell(note);
                }
            }
        );
    }
}
