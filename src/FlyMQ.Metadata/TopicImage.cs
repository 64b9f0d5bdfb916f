using System.Collections.Immutable;
using FlyMQ.Metadata.Mirrors;
using FlyMQ.Metadata.Tiers;

namespace FlyMQ.Metadata;

/// <summary>A topic with its partitions, dense from 0, and the configuration that was set on it.</summary>
/// <param name="Configs">Only what was set on the topic itself, as Kafka's texts.</param>
public sealed record TopicImage(
    Guid Id,
    string Name,
    bool IsInternal,
    ImmutableArray<PartitionImage> Partitions,
    ImmutableSortedDictionary<string, string> Configs)
{
    /// <summary>Each failover adds one.</summary>
    public const int MaxOriginIds = 16;

    /// <summary>One for each partition if the topic is tiered, else none.</summary>
    public ImmutableArray<TierPointer> Pointers { get; init; } = [];

    /// <summary>Null unless a mirror writes the topic.</summary>
    public MirroredTopic? Mirror { get; init; }

    /// <summary>The ids of the topics of other clusters that it is a copy of, oldest first. A promotion adds the source's.</summary>
    internal ImmutableArray<Guid> FormerIds { get; init; } = [];

    /// <summary>The last <see cref="MaxOriginIds"/> of <see cref="FormerIds"/> and the id at its mirror's source.</summary>
    public ImmutableArray<Guid> OriginIds =>
        Mirror is { SourceTopicId: var id } && id != Guid.Empty ? [.. FormerIds.Append(id).TakeLast(MaxOriginIds)] : FormerIds;

    /// <summary>Some of its partitions still read objects of the topic that they were restored from.</summary>
    public bool IsRestoring => Pointers.Any(static pointer => !pointer.Sources.IsEmpty);

    /// <summary>The records that would go without its <see cref="RetentionHold"/>; null if no partition has one.</summary>
    public long? HeldRecords => Pointers.Any(static p => p.Hold is not null) ? Pointers.Sum(static p => p.Hold?.Records) : null;

    public TierPointer? PointerOrNull(int partition) =>
        (uint)partition < (uint)Pointers.Length ? Pointers[partition] : null;

    public PartitionImage? PartitionOrNull(int partition) =>
        (uint)partition < (uint)Partitions.Length ? Partitions[partition] : null;
}
