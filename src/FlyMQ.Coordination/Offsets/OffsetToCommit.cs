namespace FlyMQ.Coordination.Offsets;

/// <summary>An offset to be committed.</summary>
/// <param name="Topic">The topic's name.</param>
/// <param name="Partition">The partition's index.</param>
/// <param name="Offset">The next record to read.</param>
/// <param name="LeaderEpoch">The epoch of the last record that was read; −1 when the client does not know it.</param>
/// <param name="Metadata">Anything the client wants to find again.</param>
/// <param name="TopicId">Tells the topic from a later one of the same name.</param>
/// <param name="RetentionMs">How long to keep the offset, if an old client says so; else −1.</param>
public readonly record struct OffsetToCommit(string Topic, int Partition, long Offset, int LeaderEpoch, string Metadata, Guid TopicId, long RetentionMs = -1)
{
    /// <summary>It comes from a mirror's source.</summary>
    internal bool IsMirrored { get; init; }
}
