namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>How far a share group has read a partition, and which leader may change that.</summary>
[WireData(0, 0, FlexibleSince = 0)]
public sealed partial class ShareHeadValue
{
    /// <summary>A random number that each reset replaces. Pages with another one do not count.</summary>
    public long StateEpoch { get; set; }

    /// <summary>The highest leader epoch in which the state was loaded.</summary>
    public int LeaderEpoch { get; set; }

    /// <summary>Rises with each load. Only the leader that has loaded last may store.</summary>
    public int LoadEpoch { get; set; }

    /// <summary>Rises with each attempt to store, so that a late one replaces nothing.</summary>
    public long Sequence { get; set; }

    /// <summary>
    /// A record below this offset is finished, unless a page lists it. −1 until a leader has chosen the start.
    /// </summary>
    public long NextOffset { get; set; }

    /// <summary>The leader epoch in whose log <see cref="NextOffset"/> counts. −1 until a leader has stored that.</summary>
    [Tag(0)]
    public int NextOffsetEpoch { get; set; } = -1;

    /// <summary>Rises with each redrive.</summary>
    [Tag(1)]
    public int Redrives { get; set; }

    /// <summary>The dead letters that redrives have used, the newest last.</summary>
    [Tag(2)]
    public List<LetterRange> UsedLetters { get; set; } = [];

    /// <summary>The <see cref="Sequence"/> of the last store of pages that this one builds on.</summary>
    [Tag(3)]
    public long BaseSequence { get; set; }

    /// <summary>
    /// Below this offset the log was compacted before the group began, so a missing record there may never have been its
    /// job. −1 until a leader has stored that, and 0 once the group has passed it.
    /// </summary>
    [Tag(4)]
    public long CompactedBelow { get; set; } = -1;

    /// <summary>Where the group began in that part.</summary>
    [Tag(5)]
    public long CompactedFrom { get; set; }

    /// <summary>The leader's count of the records that compaction had removed when the group began.</summary>
    [Tag(6)]
    public long RemovedAtFirst { get; set; }

    /// <summary>The most jobs that the part had then, less those that the group has read.</summary>
    [Tag(7)]
    public long CompactedJobsLeft { get; set; }

    /// <summary>True until a leader has stored the start in a new topic. That is the log's, which a restore puts above 0.</summary>
    [Tag(8)]
    public bool BeginsAtStart { get; set; }

    /// <summary>The stamp of the reading in which a mirror has copied this position. 0 once it has been changed here.</summary>
    [Tag(9)]
    public long MirroredAtMs { get; set; }

    /// <summary>Only a count with the same era can be compared with <see cref="RemovedAtFirst"/>. −1 if none can.</summary>
    [Tag(10)]
    public long RemovalEra { get; set; } = -1;

    /// <summary>
    /// Only below this offset can a job have died without being listed. −1 if that is <see cref="NextOffset"/>, as for a
    /// group of 0.2.0 or of Kafka.
    /// </summary>
    [Tag(11)]
    public long UnlistedBelow { get; set; } = -1;

    /// <summary><see cref="UnlistedBelow"/> as an offset, for a position that goes on at another.</summary>
    public long UnlistedBefore(long nextOffset) =>
        Math.Max(0, Math.Min(UnlistedBelow >= 0 ? UnlistedBelow : NextOffset, nextOffset));

    /// <summary>Takes over what another cluster's head knows of the jobs in the compacted part.</summary>
    public void TakeCompactedPart(ShareHeadValue other) =>
        (CompactedBelow, CompactedFrom, CompactedJobsLeft) = (
            other.CompactedBelow,
            other.CompactedFrom,
            other.CompactedJobsLeft
        );

    /// <summary>Offsets in a partition of a dead-letter topic.</summary>
    public sealed partial class LetterRange
    {
        public Guid TopicId { get; set; }

        public int Partition { get; set; }

        public long Start { get; set; }

        /// <summary>The offset after the last one.</summary>
        public long End { get; set; }
    }
}
