namespace FlyMQ.Coordination;

/// <summary>The inputs of a decision beside the shard's own state.</summary>
/// <param name="NowMs">Milliseconds of a clock that never jumps. Sessions and deadlines follow it; it means nothing outside of this process.</param>
/// <param name="UnixMs">The time of day, milliseconds since 1970, for what is written into records.</param>
/// <param name="Topics">The cluster's topics as they are now.</param>
/// <param name="MaxRecordBytes">The size above which the shard's partition takes no record.</param>
public readonly record struct ShardContext(long NowMs, long UnixMs, ITopicLookup Topics, int MaxRecordBytes)
{
    /// <summary>The finest reading of the clock that never jumps. It tells whether a decision was made before or after a request arrived.</summary>
    public long Timestamp { get; init; }

    /// <summary>How far <see cref="UnixMs"/> may be ahead, because the clock has just jumped.</summary>
    public long DoubtMs { get; init; }

    /// <summary>The part of <see cref="DoubtMs"/> that is the pause before this process.</summary>
    public long StartDoubtMs { get; init; }

    /// <summary>The time of day that has come for sure. Stored times expire by it.</summary>
    internal long EarliestUnixMs => UnixMs - DoubtMs;
}

/// <summary>Knows which topics there are.</summary>
public interface ITopicLookup
{
    /// <summary>The id of the topic that has this name now; null when there is none.</summary>
    Guid? IdOf(string topic);

    /// <summary>The number of partitions of the topic that has this name now; 0 when there is none.</summary>
    int PartitionsOf(string topic);

    /// <summary>The name of the topic with this id; null when there is none. Classic groups do not ask for it.</summary>
    string? NameOf(Guid id) => null;

    /// <summary>Changes whenever a topic is created, deleted or gets more partitions. Classic groups do not ask for it.</summary>
    long Version => 0;

    /// <summary>The leader of each partition of a topic; −1 where there is none. Only share groups ask for it.</summary>
    public int[] LeadersOf(string topic) => new int[PartitionsOf(topic)];

    /// <summary>Whether a mirror writes the topic, or its promotion has yet to end.</summary>
    public bool IsMirrored(string topic) => false;
}
