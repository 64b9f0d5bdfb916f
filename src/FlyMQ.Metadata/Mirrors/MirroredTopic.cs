using System.Collections.Immutable;

namespace FlyMQ.Metadata.Mirrors;

/// <summary>The mark of a topic that a mirror writes. It goes when all partitions are promoted.</summary>
/// <param name="Mirror">The mirror's name.</param>
/// <param name="SourceTopicId"><see cref="Guid.Empty"/> if the source has no topic ids.</param>
/// <param name="SinceMs">When the topic was created here, in ms since 1970.</param>
public sealed record MirroredTopic(string Mirror, Guid SourceTopicId, long SinceMs)
{
    /// <summary>Nothing is copied any more, and the leaders abort the open transactions.</summary>
    public bool IsPromoting { get; init; }

    /// <summary>Only the partitions of which there is something to say.</summary>
    public ImmutableSortedDictionary<int, MirroredPartition> Partitions { get; init; } =
        ImmutableSortedDictionary<int, MirroredPartition>.Empty;

    /// <summary>Null until the controller has made one, and during a promotion that withdraws nothing.</summary>
    public MirrorSavepoint? Savepoint { get; init; }

    public MirroredPartition this[int partition] => Partitions.GetValueOrDefault(partition, MirroredPartition.Sound);
}

/// <summary>What has to outlive the leader of a mirrored partition.</summary>
public sealed record MirroredPartition
{
    /// <summary>The only warning that gives way to a later one.</summary>
    public const string Unproven =
        "Compaction or retention had taken the last copied batch when the copy went on, so it could not be compared. "
        + "If the source's log was cut meanwhile, as by an unclean election, the copy differs from it.";

    public static readonly MirroredPartition Sound = new();

    /// <summary>Why the partition copies no more.</summary>
    public MirrorStop? Stop { get; init; }

    /// <summary>How the copy may differ from the source, although it goes on.</summary>
    public string? Warning { get; init; }

    /// <summary>Its abort markers are committed, and it takes producers.</summary>
    public bool IsPromoted { get; init; }

    /// <summary>
    /// For a compacted topic, a leader epoch of the source whose log begins with all that is here. It is stored before a
    /// batch of it is appended, so that any later leader can have the source judge it. It needs <see cref="MetadataVersions.Histories"/>.
    /// </summary>
    public int? SourceEpoch { get; init; }
}

/// <param name="Text">A sentence for the operator, with the offsets.</param>
public sealed record MirrorStop(MirrorStopKind Kind, string Text);

/// <summary>The numbers are stored.</summary>
public enum MirrorStopKind
{
    /// <summary>The source no longer has records that were copied, or has others at their offsets.</summary>
    LogCut = 1,

    /// <summary>The source's topic has another id.</summary>
    TopicRecreated = 2,

    /// <summary>The source has deleted records before they were copied.</summary>
    RecordsDeleted = 3,

    /// <summary>The next records have message format 0 or 1.</summary>
    OldFormat = 4,

    /// <summary>The next batch is damaged or too large.</summary>
    BadBatch = 5,

    /// <summary>The source has compacted away the marker of a transaction that is open here.</summary>
    MarkerLost = 6,
}
