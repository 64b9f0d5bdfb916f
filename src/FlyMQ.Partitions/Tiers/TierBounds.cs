using FlyMQ.Records;
using FlyMQ.Storage;

namespace FlyMQ.Partitions.Tiers;

/// <summary>The offsets that the bucket has of a partition, as the metadata says. All of them are committed.</summary>
/// <param name="Start">Records below it are deleted. It may lie beyond the end.</param>
/// <param name="End">The tiered end.</param>
/// <param name="EndEpoch">The leader epoch of the record before it.</param>
public sealed record TierBounds(Offset Start, Offset End, LeaderEpoch EndEpoch)
{
    /// <summary>An adoption has given up the logs whose last record has an earlier epoch. 0 if none has.</summary>
    public LeaderEpoch ResetEpoch { get; init; }

    /// <summary>The bucket is compacted below it. Its tombstones there may go, so no local record there is served.</summary>
    public Offset CleanedBelow { get; init; }

    /// <summary>The bucket is only a backup. Each replica has all records and compacts them, and <see cref="CleanedBelow"/> is 0.</summary>
    public bool IsBackup { get; init; }

    /// <summary>A backup has no value that a tombstone below it deletes, so replicas may remove those. Else 0.</summary>
    public Offset TombstonesMayGoBelow { get; init; }

    /// <summary>Not 0 while an adoption counts the records that it gives up. It names that hold.</summary>
    public long HeldAt { get; init; }

    /// <summary>Not 0 while the topic's deletion waits for its backup. The leader then takes only the markers of transactions.</summary>
    public long ClosedAt { get; init; }

    public bool HasRecords => Start < End;

    /// <summary>Every leader's log reaches this far, and the next upload begins here.</summary>
    public Offset Next => Offset.Max(Start, End);

    /// <summary>
    /// The start that clients see. A local start passes the tiered end only if the records between were deleted while
    /// the partition was not tiered, or were given up as lost. Older ones then go too, so that there is no gap.
    /// </summary>
    public Offset StartWith(Offset localStart) => localStart > End ? Offset.Max(localStart, Start) : Start;

    /// <summary>Whether an adoption is about to empty the log of a leader in an epoch, which must then take no records.</summary>
    public bool Holds(LeaderEpoch epoch) => HeldAt != 0 || epoch < ResetEpoch;

    /// <summary>Whether a log is from before an adoption that has reset the partition. It neither leads nor follows.</summary>
    public bool GivesUp(IPartitionLog log) =>
        ResetEpoch.Value > 0 && log.LatestEpoch is var latest && latest != LeaderEpoch.None && latest < ResetEpoch;

    /// <summary>Whether a log lacks committed records, or has others in their place. The bucket wins then.</summary>
    public bool Contradicts(IPartitionLog log)
    {
        // The epoch first, because a log forgets it after its start has risen.
        var epoch = HasRecords ? log.EpochAt(End - 1) : LeaderEpoch.None;
        var differs = epoch != LeaderEpoch.None && epoch != EndEpoch && log.StartOffset < End;
        return GivesUp(log) || (log.FenceReason is null && (log.EndOffset < Next || differs));
    }
}

/// <summary>A tiered partition's part of a <see cref="ReadView"/>.</summary>
/// <param name="Loads">Rises when a download has ended, so that waiting readers look again.</param>
public sealed record TierView(IRemoteLog Remote, TierBounds Bounds, Offset LocalStart, int Loads)
{
    /// <summary>Clients get earlier records from the bucket.</summary>
    public Offset ServedFrom => Offset.Max(LocalStart, Bounds.CleanedBelow);
}
