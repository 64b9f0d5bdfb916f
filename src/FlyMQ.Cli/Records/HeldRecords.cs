using FlyMQ.Admin.Contracts;
using FlyMQ.Cli.Commands;
using FlyMQ.Cli.Connections;
using FlyMQ.Cli.Output;
using FlyMQ.Cli.Parsing;
using FlyMQ.Security.Audit.Reading;

namespace FlyMQ.Cli.Records;

/// <summary>Asks which open transactions keep <c>consume</c> from records, and tells the user.</summary>
/// <param name="partitions">Empty for all.</param>
internal sealed class HeldRecords(Invocation run, int[] partitions, WrittenPosition? until)
{
    private const int PartitionsShown = 5;

    /// <summary>A busy topic always has open transactions. Those that may be younger than this are waited for.</summary>
    private const int YoungMs = 1000;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>Whether the last answer has left out a partition that is offline.</summary>
    public bool SawOffline { get; private set; }

    /// <summary>The transactions that hold back records which the topic has now.</summary>
    public async Task<List<OpenTransactionInfo>> SettleAsync()
    {
        var open = await FindAsync();
        var ends = open.ToDictionary(t => t.Partition, t => t.EndOffset);
        for (
            var waited = TimeSpan.Zero;
            waited.TotalMilliseconds < YoungMs && open.Exists(t => HoldsOthers(t) && !(t.AgeMs >= YoungMs));
            waited += Pause
        )
        {
            await Task.Delay(Pause, run.Cancellation);
            open = (await FindAsync()).FindAll(t => t.Offset < ends.GetValueOrDefault(t.Partition));
        }

        return open;
    }

    public async Task<List<OpenTransactionInfo>> FindAsync()
    {
        var path = TopicCommands.PathOf(run, "open-transactions");
        var open = await run.Api.ListAsync<OpenTransactionInfo>(
            path.With("partition", partitions is [] ? null : string.Join(',', partitions))
        );
        // The pages of records name those partitions.
        SawOffline = run.Api.MissingNodes.Count > 0;
        run.Api.MissingNodes.Clear();
        return
        [
            .. open.Where(t => !(until?.Offset <= t.Offset || until?.Time?.ToUnixTimeMilliseconds() <= t.Timestamp)),
        ];
    }

    /// <summary>Whether records are missing, or may be, that are committed.</summary>
    public static bool HoldsOthers(OpenTransactionInfo transaction) =>
        transaction.CommittedRecords > 0 || !transaction.IsExact;

    public void Tell(List<OpenTransactionInfo> open)
    {
        foreach (var transaction in open.OrderByDescending(t => t.CommittedRecords).Take(PartitionsShown))
        {
            run.Terminal.Tell($"flymq-cli: {SentenceOf(transaction)}");
        }

        if (open.Count > 0)
        {
            var more =
                open.Count > PartitionsShown
                    ? $"The same holds for {Words.Count(open.Count - PartitionsShown, "further partition")}. "
                    : "";
            run.Terminal.Tell(
                $"{more}--uncommitted reads on. See: flymq-cli transactions producers {run.Get(Names.Topic)}"
            );
        }
    }

    private static string SentenceOf(OpenTransactionInfo t)
    {
        var owner = t.TransactionalId is { } id
            ? $"{id} (for {Cell.Seconds(t.AgeMs / 1000.0).Text}, with a timeout of {Cell.Seconds(t.TimeoutMs / 1000.0).Text})"
            : $"the producer {t.ProducerId}";
        var behind = t switch
        {
            { CommittedRecords: > 0 } =>
                $"It holds back {(t.IsExact ? "" : "at least ")}{Words.Count(t.CommittedRecords, "committed record")}.",
            { IsExact: true } => "No committed record lies behind it.",
            _ => "Committed records may lie behind it.",
        };
        return $"Partition {t.Partition} stops at offset {t.Offset}, where a transaction of {owner} is open. {behind}";
    }
}
