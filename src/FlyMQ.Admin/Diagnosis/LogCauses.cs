using FlyMQ.Admin.Contracts;
using static FlyMQ.Admin.Diagnosis.Phrases;

namespace FlyMQ.Admin.Diagnosis;

/// <summary>The causes that lie in a partition, and that no consumer can mend. Pure.</summary>
internal static class LogCauses
{
    private const string OfflineReason = "offline_partition",
        StartTheNode = "Start the node that it waits for. The group then goes on by itself.";

    public static IEnumerable<Cause> Offline(GroupFacts facts, IReadOnlyList<PartitionFacts> late)
    {
        if (facts.Offline is not [var first, ..])
        {
            yield break;
        }

        var summary =
            facts.Offline.Count == 1
                ? $"{Capital(Partition(first.Topic, first.Partition))} is offline, so the group cannot read it."
                : $"{facts.Offline.Count} partitions are offline, so the group cannot read them.";
        List<string> evidence =
        [
            .. facts.Offline.Take(Listed).Select(WaitOf),
            "The lag in an offline partition is not known.",
        ];
        yield return new Cause(
            new Finding(OfflineReason, summary, evidence, StartTheNode) { Commands = [.. Command(["health"], null)] },
            []
        );
    }

    public static Finding NoCoordinator(OfflinePartition shard) =>
        new(
            OfflineReason,
            "The partition that stores the group is offline, so its consumers can neither join nor commit.",
            [WaitOf(shard)],
            "Start the node that it waits for. If that runs, its health and its log say why it does not load the group."
        )
        {
            Commands = [.. Command(["health"], null)],
        };

    public static IEnumerable<Cause> Damaged(GroupFacts facts, IReadOnlyList<PartitionFacts> late) =>
        from p in late
        where p.Log.IsFenced && facts.Members.Count > 0 && p.StandingSeconds >= Patience.ShortestSeconds
        select new Cause(
            new Finding(
                OfflineReason,
                $"The log of {p.Name} is damaged or has failed, and the group stands at offset {p.Log.Next}.",
                [Waiting([p])],
                "Look at the log of the partition's leader, which names the file, and follow the runbook FlyMQPartitionsOffline."
            )
            {
                Commands = [.. Command(["health"], null)],
            },
            [p]
        );

    /// <summary>One cause for each producer, whose transaction may hold many partitions.</summary>
    public static IEnumerable<Cause> OpenTransactions(GroupFacts facts, IReadOnlyList<PartitionFacts> late) =>
        from p in late
        where p.IsAtOpenTransaction
        group p by p.Transaction?.ProducerId into held
        select new Cause(TransactionOf(facts, [.. held]), [.. held]);

    private static string WaitOf(OfflinePartition p) => $"{Capital(Partition(p.Topic, p.Partition))} {p.Wait}";

    private static Finding TransactionOf(GroupFacts facts, List<PartitionFacts> held)
    {
        var (p, owner) = (held[0], held[0].Transaction);
        var (topic, partition, offset) = (p.Log.Topic, p.Log.Partition, p.Log.OpenOffset!.Value);
        var whose = owner switch
        {
            { Transaction: { } known } => $"The open transaction of {known.Id}",
            { Hangs: true } => $"A hanging transaction of the producer {owner.ProducerId}",
            not null => $"An open transaction of the producer {owner.ProducerId}",
            null => "An open transaction",
        };
        List<string> evidence =
        [
            $"Its first record arrived {Time(p.Log.OpenSeconds)} ago.",
            p.Fetches is null
                ? "A consumer with read_committed gets no record after it, not even those of other producers."
                : "The group fetches with read_committed, so it gets no record after it, not even those of other producers.",
            Waiting(held),
        ];
        var (step, commands) = owner switch
        {
            { Transaction: { } known } => (
                $"Make the producer {known.Id} commit or abort, or restart it, which aborts the transaction.{TimeoutOf(known, facts.Now)}",
                Command(["transactions", "describe"], known.Id)
            ),
            { Hangs: true } => (
                "Abort it. No coordinator knows it, so it never ends by itself.",
                Command(["transactions", "abort"], topic, "--partition", $"{partition}", "--start-offset", $"{offset}")
            ),
            _ => (
                "Find its producer, and make it commit or abort. That needs the rights to read the topic and to describe transactional ids.",
                Command(["transactions", "producers"], topic)
            ),
        };
        return new Finding(
            "open_transaction",
            $"{whose} holds the group at offset {offset} in {p.Name}.",
            evidence,
            step
        )
        {
            Commands = [.. commands],
            Record = new RecordPlace(topic, partition, offset),
        };
    }

    private static string TimeoutOf(TransactionInfo transaction, DateTimeOffset now) =>
        transaction is { State: "Ongoing", StartedAt: { } start }
            ? $" Otherwise its timeout aborts it in about {Time((transaction.TimeoutMs / 1000.0) - (now - start).TotalSeconds)}."
            : "";
}
