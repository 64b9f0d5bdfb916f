using FlyMQ.Partitions.Mirroring;
using FlyMQ.Records;

namespace FlyMQ.Partitions.Transactions;

/// <summary>
/// Ends transactions whose markers this replica will never get. 6035b765 removes a commit marker while other replicas
/// still hand out its records, so a replica that has copied from two leaders can have the records alone.
/// </summary>
/// <remarks>
/// A cleaner stops at the first open transaction. So a gap after a transaction's last batch shows that its marker was
/// committed, and a replica with all committed records would have it. It was no abort, because that marker stays until
/// no replica has the records. Once the records are deleted the gap may be too, and the outcome no longer matters.
/// </remarks>
internal static class LostMarkers
{
    /// <summary>Called on the cleaner's thread. Reads files only for a transaction that is open in the cleaned part.</summary>
    /// <exception cref="IOException"/>
    public static void Heal(Partition partition)
    {
        var log = partition.Log;
        while (
            FindSuspect(partition) is { } suspect && (suspect.End <= log.StartOffset || log.HasGapAfter(suspect.End))
        )
        {
            lock (partition.Gate)
            {
                if (FindSuspect(partition) != suspect)
                {
                    return;
                }

                partition.ProducerKeeper.States!.CommitWithoutMarker(suspect.Open.ProducerId);
                partition.PublishChange();
            }

            partition.Events.CommitsWithoutMarker(suspect.Open.ProducerId, suspect.Open.FirstOffset);
            partition.Notify();
        }
    }

    /// <returns>The open transaction whose last batch comes first, if gaps may follow it.</returns>
    private static (TransactionIndex.Open Open, Offset End)? FindSuspect(Partition partition)
    {
        var log = partition.Log;
        lock (partition.Gate)
        {
            if (
                log.GapsBelow == Offset.Zero
                || !HasAllCommitted(partition)
                || partition.ProducerKeeper.States?.Transactions?.AllOpen.Where(IsOwn).MinBy(EndOf) is not { } open
            )
            {
                return null;
            }

            var end = EndOf(open);
            // An unclean election may have given up an abort marker. Nothing tells of one before metadata.version 35.
            var mayBeGivenUp =
                end > log.StartOffset && partition.Assignment is { } roles && log.EpochAt(end - 1) < roles.UncleanEpoch;
            return end < log.GapsBelow && !mayBeGivenUp ? (open, end) : null;
        }
    }

    // In a mirrored log the marker may still be at the source, beyond the gap.
    private static bool IsOwn(TransactionIndex.Open open) => !MirroredProducers.Contains(open.ProducerId);

    private static Offset EndOf(TransactionIndex.Open open) => open.Spans.All.Max(span => span.To);

    private static bool HasAllCommitted(Partition partition) =>
        partition is { KnowsProducers: true, IsFenced: false }
        && (
            partition.Leader is not null
            || (
                partition is { Follower: { HasCaughtUp: true } follower, Assignment: { } roles }
                && roles.LeaderEpoch == follower.Epoch
                && roles.Isr.Contains(roles.Self)
            )
        );
}
