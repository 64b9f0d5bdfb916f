using FlyMQ.Metadata;
using FlyMQ.Metadata.Commands;
using FlyMQ.Metadata.Tiers;

namespace FlyMQ.Cluster.Tests.Model;

/// <summary>Metadata in a few words, for stories and transcripts.</summary>
internal static class Describe
{
    public static string Topic(TopicImage? topic) =>
        string.Join(
            " | ",
            topic?.Partitions.Select(p => $"epoch {p.LeaderEpoch}.{p.PartitionEpoch}, {Partition(p)}") ?? []
        );

    public static string Partition(PartitionImage partition) =>
        $"leader {(partition.HasLeader ? partition.Leader : "none")}, isr {Ids(partition.Isr)}"
        + (partition.Eligible.IsEmpty ? "" : $", eligible {Ids(partition.Eligible)}")
        + (partition.Unverified.IsEmpty ? "" : $", unverified {Ids(partition.Unverified.Select(r => r.Id))}")
        + (partition.Incomplete.IsEmpty ? "" : $", incomplete {Ids(partition.Incomplete)}")
        + (partition.Adding.IsEmpty ? "" : $", adding {Ids(partition.Adding)}")
        + (partition.Removing.IsEmpty ? "" : $", removing {Ids(partition.Removing)}");

    public static string Command(MetadataCommand command) =>
        command switch
        {
            RegisterBroker c => $"Register {c.BrokerId}.",
            ChangeBrokerState { InControlledShutdown: true } c => $"Shut down {c.BrokerId}.",
            ChangeBrokerState c => $"{(c.Fenced ? "Fence" : "Unfence")} {c.BrokerId}.",
            AlterPartition c =>
                $"{c.BrokerId} asks for {string.Join(", ", c.Changes.Select(p => $"isr {Ids(p.NewIsr)} in {p.Partition}"))}.",
            WithdrawReplicas c =>
                $"{c.BrokerId} withdraws from {Ids(c.Partitions.Select(p => p.Partition))}: {c.Trouble}.",
            ElectLeaders c =>
                $"Elect {(c.Unclean ? "any" : "preferred")} in {Ids(c.Partitions.Select(p => p.Partition))}.",
            ReportLogs c =>
                $"{c.BrokerId} reports {string.Join(", ", c.Logs.Select(l => $"end {l.Log.End} of epoch {l.Log.LastEpoch} in {l.Id.Partition}"))}.",
            DemoteBroker c => $"{(c.IsDemoted ? "Demote" : "Promote")} {c.BrokerId}.",
            AdvanceGeneration c => $"{c.BrokerId} has generation {c.Generation.Count}.",
            CommitTier c =>
                $"Tier {string.Join(", ", c.Changes.Select(t => $"{t.Id.Partition} from {t.Start} to [{t.Manifest?.End}], cleaned below [{t.Manifest?.CleanedBelow}], in epoch {t.LeaderEpoch}"))}.",
            CatalogCommand c => $"{c.GetType().Name} {c.Catalog.Version}.",
            AlterConfigs { Changes: [{ Entries: [var entry] }] } => $"Set {entry.Key}={entry.Value}.",
            _ => $"{command.GetType().Name}.",
        };

    private static string Ids(IEnumerable<int> ids) => $"[{string.Join(' ', ids.Order())}]";
}
