using System.Text.Json.Serialization;

namespace FlyMQ.Admin.Contracts;

/// <param name="State">Kafka's name, such as <c>Stable</c> or <c>Empty</c>.</param>
/// <param name="Type"><c>classic</c>, <c>consumer</c> or <c>share</c>.</param>
/// <param name="Topics">The topics in which it has offsets or assignments.</param>
/// <param name="Operations">What the user may do with it. A reset needs <c>Read</c>.</param>
public sealed record GroupInfo(
    string Id,
    string State,
    string Type,
    int Coordinator,
    int Members,
    IReadOnlyList<string> Topics,
    LagInfo Lag,
    IReadOnlyList<string> Operations
);

/// <param name="Seconds">The age of the oldest unread record. Null if it is not known yet.</param>
/// <param name="Trend">The records that the lag grows by in a second; negative while it falls. Null if it is not known yet.</param>
/// <param name="ClearsInSeconds">0 if the group keeps up. Null if the lag does not fall, or the trend is not known.</param>
public sealed record LagInfo(long Records, double? Seconds, double? Trend, double? ClearsInSeconds)
{
    /// <summary>
    /// The partitions that are offline, or whose leader did not answer. If there are any, <see cref="Records"/> and
    /// <see cref="Seconds"/> are those of the others, so the true lag is at least that.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int UnknownPartitions { get; init; }

    /// <summary>
    /// <c>hidden_topics</c> if the group also reads topics that the user may not describe, and <c>no_offsets</c> if it is not
    /// known what it reads. The figures are lower bounds then too.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? UnknownReason { get; init; }
}

/// <param name="Assignor">Empty while the group has no members.</param>
public sealed record GroupDetail(GroupInfo Group, string Assignor, IReadOnlyList<MemberInfo> Members);

public sealed record MemberInfo(
    string Id,
    string? InstanceId,
    string ClientId,
    string Host,
    IReadOnlyList<TopicPartitions> Assignment
)
{
    /// <summary>
    /// In a group of type <c>consumer</c>, the partitions that the member is to have. A rebalance waits for a member whose
    /// assignment has others.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<TopicPartitions>? Target { get; init; }

    /// <summary>In a group of type <c>consumer</c>, the member's own protocol: <c>consumer</c> or <c>classic</c>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Protocol { get; init; }
}

/// <param name="Partitions">In a request, null stands for all.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record TopicPartitions(string Topic, IReadOnlyList<int>? Partitions = null);

/// <param name="Committed">Null if the group has no offset there. Of a share group, the lowest unfinished offset.</param>
/// <param name="EndOffset">Null if the leader did not answer, as is <paramref name="Lag"/>.</param>
/// <param name="Member">The id of the member that reads it.</param>
public sealed record GroupOffset(
    string Topic,
    int Partition,
    long? Committed,
    long? EndOffset,
    LagInfo? Lag,
    string? Member
);

/// <param name="History">Up to an hour, oldest first.</param>
public sealed record LagHistory(int StepSeconds, IReadOnlyList<LagPoint> History, IReadOnlyList<int> MissingNodes);

public sealed record LagPoint(DateTimeOffset Time, long Records, double? Seconds)
{
    /// <summary>True if the part of a node or of an offline partition is missing. The figures are lower bounds then.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Incomplete { get; init; }
}

/// <param name="To"><c>earliest</c>, <c>latest</c>, <c>offset</c>, <c>time</c> or <c>shift</c>. The last three need the field of their name.</param>
/// <param name="Topics">Null for all partitions of the topics that the group reads.</param>
[JsonUnmappedMemberHandling(JsonUnmappedMemberHandling.Disallow)]
public sealed record ResetOffsets(
    string To,
    IReadOnlyList<TopicPartitions>? Topics = null,
    long? Offset = null,
    DateTimeOffset? Time = null,
    long? Shift = null
);

public sealed record ResetResult(bool DryRun, IReadOnlyList<OffsetMove> Partitions)
{
    /// <summary>How the position was read, as a sentence.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Understood { get; init; }

    /// <summary>What a reset of all topics does not move, in sentences. <see cref="Understood"/> ends with them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? LeftOut { get; init; }

    /// <summary>True if everything was as the request asks already.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Unchanged { get; init; }

    /// <summary>True if the group did not exist. <see cref="Understood"/> begins with that.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool CreatesGroup { get; init; }

    /// <summary>True if <see cref="RecordsAgain"/> or <see cref="SkippedRecords"/> is not exact, and may be less.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool UpperBound { get; init; }

    /// <summary>Unless it is a share group: the records that are read again, from where its lag begins.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? RecordsAgain { get; init; }

    /// <summary>Likewise, the records that are never read.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? SkippedRecords { get; init; }

    /// <summary>In the dry run for a share group: the accepted and discarded jobs that would run again.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? FinishedJobsAgain { get; init; }

    /// <summary>Likewise, the dead jobs that would run again.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? DeadJobsAgain { get; init; }

    /// <summary>Likewise, the unfinished jobs that would never run.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? SkippedJobs { get; init; }
}

/// <param name="NewOffset">It lies between the partition's start and its end.</param>
public sealed record OffsetMove(string Topic, int Partition, long? OldOffset, long NewOffset, long EndOffset);
