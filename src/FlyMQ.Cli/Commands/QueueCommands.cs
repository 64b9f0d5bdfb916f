using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli groups records</c>, and what <c>groups describe</c> and <c>queues describe</c> show of a share group.</summary>
internal static class QueueCommands
{
    private const int UsualLimit = 100;

    public static ApiCommand Records()
    {
        var state = Inputs
            .Text("--state", "state", "Only records in this state.")
            .AcceptOnlyFromAmong(QueueRecord.States);
        var topic = Inputs.Text("--topic", "topic", "Only records of this topic.");
        var partition = Inputs.Number("--partition", "Only records of this partition.", 0).Or("-p");
        var limit = Inputs.Number("--limit", $"The most records; {UsualLimit} by default.", 1).Or("-n");
        return new(
            "records",
            "Lists a share group's unfinished records, with their holders, deliveries and due times.",
            [Names.Group, state, topic, partition, limit],
            async run =>
            {
                var path = ApiPath
                    .Of("groups", run.Get(Names.Group), "records")
                    .With("state", run.Get(state))
                    .With("topic", run.Get(topic))
                    .With("partition", run.Get(partition));
                var (records, last) = await run.Api.ListAsync<QueueRecord>(path, run.Get(limit) ?? UsualLimit);
                var unread = run.Get(state) is null or "waiting"
                    ? (await GetAsync(run.Api, run.Get(Names.Group)))
                        .Partitions.Where(p =>
                            (run.Get(topic) ?? p.Topic) == p.Topic && (run.Get(partition) ?? p.Partition) == p.Partition
                        )
                        .Sum(p => p.Records.Unread)
                    : 0;
                run.Show(
                    Answer.Of(
                        records,
                        RecordGrid,
                        unread > 0 ? "No record has been read and left unfinished." : "No unfinished record was found."
                    )
                );
                if (last.Next is not null)
                {
                    run.Terminal.Tell($"These are the first {records.Count} of {last.Total}. --limit shows more.");
                }

                if (unread > 0)
                {
                    run.Terminal.Tell(
                        $"Not listed: {Words.Count(unread, "waiting record")} that no worker has asked for yet. "
                            + "\"groups describe\" shows at which offsets they begin."
                    );
                }
            }
        );
    }

    public static async Task<QueueInfo> GetAsync(AdminCalls api, string group)
    {
        var queue = await api.GetAsync<QueueInfo>(ApiPath.Of("groups", group, "queue"));
        api.MissingNodes.UnionWith(queue.MissingNodes);
        return queue;
    }

    public static (string Name, Cell Value)[] FactsOf(QueueInfo queue) =>
        [
            ("Waiting", WaitingOf(queue)),
            ("Blocked by key", queue.Records.Blocked),
            ("Delayed", queue.Records.Delayed),
            ("In back-off", queue.Records.Backoff),
            ("In flight", queue.Records.InFlight),
            ("Dying", Cell.Faults(queue.Records.Dying, Tone.Warning)),
            ("Dead", Cell.Faults(queue.Records.Dead, Tone.Warning)),
            (
                "Dead letters",
                queue.DeadLetterTopic is not { } topic ? null
                : queue.DeadLetters is null ? $"go to {topic}"
                : $"{((Cell)queue.DeadLetters).Text} in {topic}"
            ),
        ];

    public static (string, Func<MemberInfo, Cell>)[] MemberColumns(QueueInfo queue)
    {
        var workers = queue.Workers.ToDictionary(worker => worker.Holder.Member);
        return
        [
            ("in_flight", member => workers.GetValueOrDefault(member.Id)?.InFlight ?? 0),
            ("no_answer_for", member => Cell.Seconds(workers.GetValueOrDefault(member.Id)?.SilentSeconds)),
        ];
    }

    /// <summary>The records of each partition, and the warnings.</summary>
    public static Report AddTo(Report report, QueueInfo queue)
    {
        report.TableIfAny(
            Grid.Of(
                queue.Partitions,
                ("topic", p => p.Topic),
                ("partition", p => p.Partition),
                ("unread_from", p => p.NextOffset),
                ("waiting", p => WaitingOf(p.Records, p.IsOffline)),
                ("blocked", p => p.Records.Blocked),
                ("delayed", p => p.Records.Delayed),
                ("backoff", p => p.Records.Backoff),
                ("in_flight", p => p.Records.InFlight),
                ("dying", p => p.Records.Dying),
                ("dead", p => p.Records.Dead)
            )
        );
        foreach (var warning in queue.Warnings)
        {
            WhyCommand.Add(report, warning, $"Warning: {warning.Summary}", Tone.Warning);
        }

        return report;
    }

    public static Cell WaitingOf(QueueInfo queue) => WaitingOf(queue.Records, queue.Partitions.Any(p => p.IsOffline));

    private static Cell WaitingOf(QueueCounts records, bool isPartial) =>
        isPartial ? Cell.AtLeast(records.Waiting) : records.Waiting;

    private static Grid RecordGrid(IEnumerable<QueueRecord> records) =>
        Grid.Of(
            records,
            ("topic", r => r.Topic),
            ("partition", r => r.Partition),
            ("offset", r => r.Offset),
            ("state", r => r.State),
            ("deliveries", r => r.Deliveries),
            ("due", r => TimeOf(r.Due)),
            ("lock_ends", r => TimeOf(r.LockEnds)),
            ("client_id", r => r.Holder?.ClientId),
            ("host", r => r.Holder?.Host),
            ("member", r => r.Holder?.Member)
        );

    private static Cell TimeOf(DateTimeOffset? time) =>
        time is null ? "" : Cell.Time(time.Value.ToUnixTimeMilliseconds());
}
