using System.CommandLine;
using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;

namespace FlyMQ.Cli.Commands;

/// <summary><c>flymq-cli transactions</c>.</summary>
internal static class TransactionCommands
{
    public static Command Create() =>
        new("transactions", "Transactions, and the producers of a topic.") { List(), Describe(), Producers(), Abort() };

    private static ApiCommand List()
    {
        var state = Inputs.Text("--state", "state", "Only those in this state, such as Ongoing.");
        return new("list", "Lists transactional ids.", [Inputs.Filter, state], async run =>
        {
            var path = new ApiPath("transactions").With("q", run.Get(Inputs.Filter)).With("state", run.Get(state));
            run.Show(
                Answer.Of(
                    await run.Api.ListAsync<TransactionInfo>(path),
                    TransactionGrid,
                    "No transactional id was found."
                )
            );
        });
    }

    private static ApiCommand Describe()
    {
        var id = Names.Of<TransactionInfo>("id", "transactions", transaction => transaction.Id);
        id.Description = "The transactional id.";
        return new("describe", "Shows the transaction of an id.", [id], async run =>
        {
            var transaction = await run.Api.GetAsync<TransactionInfo>(ApiPath.Of("transactions", run.Get(id)));
            run.Show(
                new Answer(
                    Json.Of(transaction),
                    TransactionGrid([transaction]),
                    new Report().Facts(
                        ("Id", transaction.Id),
                        ("State", transaction.State),
                        ("Coordinator", transaction.Coordinator),
                        ("Producer", transaction.ProducerId),
                        ("Epoch", transaction.ProducerEpoch),
                        ("Timeout", Cell.Seconds(transaction.TimeoutMs / 1000.0)),
                        ("Started", Cell.Time(transaction.StartedAt?.ToUnixTimeMilliseconds())),
                        ("Partitions", GroupCommands.TextOf(transaction.Topics))
                    )
                )
            );
        });
    }

    private static ApiCommand Producers()
    {
        var hanging = Inputs.Flag("--hanging", "Only those whose open transaction no coordinator knows.");
        return new(
            "producers",
            "Lists a topic's producers, with their open transactions.",
            [Names.Topic, hanging],
            async run =>
            {
                var producers = await run.Api.ListAsync<ProducerInfo>(TopicCommands.PathOf(run, "producers"));
                run.Show(
                    Answer.Of<ProducerInfo>(
                        [.. producers.Where(p => p.Hanging || p.MayHang || !run.Get(hanging))],
                        ProducerGrid,
                        "No such producer was found."
                    )
                );
            }
        );
    }

    private static ApiCommand Abort()
    {
        var partition = Inputs.Number("--partition", "The transaction's partition.", 0).Or("-p").Needed();
        var start = Inputs
            .Number("--start-offset", "Its first offset, as \"transactions producers\" shows it.", 0, long.MaxValue)
            .Needed();
        return new(
            "abort",
            "Aborts a hanging transaction.",
            [Names.Topic, partition, start, Inputs.Yes, Inputs.DryRun],
            run =>
            {
                var body = Json.Of(new AbortTransaction((int)run.Get(partition)!.Value, run.Get(start)!.Value));
                return run.ChangeAsync(
                    async dry =>
                        Answer.Of(
                            await run.Api.SendAsync<ChangeResult>(
                                HttpMethod.Post,
                                TopicCommands.PathOf(run, "abort").With("dry_run", dry),
                                body
                            )
                        ),
                    "Abort this transaction"
                );
            }
        );
    }

    private static Grid TransactionGrid(IEnumerable<TransactionInfo> transactions) =>
        Grid.Of(
            transactions,
            ("id", t => t.Id),
            ("state", t => t.State),
            ("producer", t => t.ProducerId),
            ("epoch", t => t.ProducerEpoch),
            ("started", t => Cell.Time(t.StartedAt?.ToUnixTimeMilliseconds())),
            ("partitions", t => GroupCommands.TextOf(t.Topics))
        );

    private static Grid ProducerGrid(IEnumerable<ProducerInfo> producers) =>
        Grid.Of(
            producers,
            ("partition", p => p.Partition),
            ("producer", p => p.ProducerId),
            ("epoch", p => p.ProducerEpoch),
            ("last_sequence", p => p.LastSequence),
            ("last_write", p => Cell.Time(p.LastTimestamp)),
            ("start_offset", p => p.TransactionStartOffset),
            ("hanging", p =>
                p.MayHang
                    ? new Cell("unknown", "", Tone: Tone.Warning)
                    : ((Cell)p.Hanging).In(p.Hanging ? Tone.Bad : Tone.Plain)
            )
        );
}
