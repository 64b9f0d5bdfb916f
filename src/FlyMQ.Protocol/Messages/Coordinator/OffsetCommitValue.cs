namespace FlyMQ.Protocol.Messages.Coordinator;

/// <summary>A committed offset; the absence of a value deletes it.</summary>
[WireData(0, 4, FlexibleSince = 4)]
public partial class OffsetCommitValue
{
    public long Offset { get; set; }

    [Since(3), Ignorable]
    public int LeaderEpoch { get; set; } = -1;

    public string Metadata { get; set; } = "";

    public long CommitTimestamp { get; set; }

    /// <summary>When the offset expires, if an old client said so. Version 1 lacks the topic's id, so it is only read.</summary>
    [Since(1), Until(1), Ignorable]
    public long ExpireTimestamp { get; set; } = -1;

    [Since(4), Tag(0), Ignorable]
    public Guid TopicId { get; set; }

    /// <summary>The same as <see cref="ExpireTimestamp"/> beside the topic's id. FlyMQ's own field, which Kafka skips.</summary>
    [Since(4), Tag(10_000), Ignorable]
    public long ExpiresAtMs { get; set; } = -1;

    /// <summary>A mirror has copied the offset from its source. FlyMQ's own field.</summary>
    [Since(4), Tag(10_001), Ignorable]
    public bool IsMirrored { get; set; }
}
