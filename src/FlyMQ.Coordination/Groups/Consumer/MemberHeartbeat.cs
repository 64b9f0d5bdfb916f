using FlyMQ.Protocol;
using FlyMQ.Protocol.Messages.Groups;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Consumer;

/// <summary>A ConsumerGroupHeartbeat request, with what its handler knows beside it.</summary>
public sealed record MemberHeartbeat(ConsumerGroupHeartbeatRequest Request, string ClientId, string ClientHost)
{
    private const int JoinEpoch = 0,
        LeaveEpoch = -1;

    /// <summary>The state of the cluster that the topics of a pattern depend on.</summary>
    public PatternBasis Basis { get; init; }

    /// <summary>The same text for clients to which the same access rules apply; empty without rules.</summary>
    public string User { get; init; } = "";

    /// <summary>The topics of the member's pattern, if the handler has looked for them.</summary>
    public PatternMatches? Matches { get; init; }

    public bool IsJoin => Request.MemberEpoch == JoinEpoch;

    public bool IsLeave => Request.MemberEpoch is LeaveEpoch or CurrentAssignment.AwayEpoch;

    /// <summary>The partitions that the member reports; null if they are the same as before.</summary>
    public IEnumerable<TopicIdPartition>? Owned =>
        Request.TopicPartitions?.SelectMany(
            t => t.Partitions,
            (t, partition) => new TopicIdPartition(t.TopicId, partition)
        );

    public static ConsumerGroupHeartbeatResponse Refused(ErrorCode error, string? message = null) =>
        new() { ErrorCode = error, ErrorMessage = message };

    /// <summary>The answer to a request that is wrong whatever its group is like; null if it is well formed.</summary>
    /// <param name="needsMemberId">True since version 1, in which the client chooses its id (KIP-1082).</param>
    /// <param name="assignors">The assignors that the broker offers.</param>
    public ConsumerGroupHeartbeatResponse? Refusal(bool needsMemberId, IReadOnlyList<string> assignors)
    {
        static bool IsBlank(string? text) => text is not null && string.IsNullOrWhiteSpace(text);

        var problem = Request switch
        {
            _ when IsBlank(Request.MemberId) && (needsMemberId || !IsJoin) => "The member id is empty.",
            _ when IsBlank(Request.GroupId) => "The group id is empty.",
            _ when IsBlank(Request.InstanceId) => "The instance id is empty.",
            _ when IsBlank(Request.RackId) => "The rack id is empty.",
            { MemberEpoch: JoinEpoch, RebalanceTimeoutMs: < 0 } => "A member that joins needs a rebalance timeout.",
            { MemberEpoch: JoinEpoch, TopicPartitions: not [] } =>
                "A member that joins has to report an empty list of partitions.",
            { MemberEpoch: JoinEpoch, SubscribedTopicNames: null, SubscribedTopicRegex: null } =>
                "A member that joins needs topic names or a regular expression.",
            { MemberEpoch: CurrentAssignment.AwayEpoch, InstanceId: null } =>
                "Only a member with an instance id can leave with the epoch -2.",
            { MemberEpoch: < CurrentAssignment.AwayEpoch } => $"The member epoch {Request.MemberEpoch} is below -2.",
            _ => null,
        };
        return problem is not null ? Refused(ErrorCode.InvalidRequest, problem)
            : Request.ServerAssignor is { } assignor && !assignors.Contains(assignor)
                ? Refused(
                    ErrorCode.UnsupportedAssignor,
                    $"ServerAssignor {assignor[..Math.Min(assignor.Length, 100)]} is not supported. Supported assignors: {string.Join(", ", assignors)}."
                )
            : null;
    }
}

/// <summary>A pattern matches the same topics for a client as long as this stays the same.</summary>
/// <param name="Topics">The <see cref="ITopicLookup.Version"/>.</param>
/// <param name="AccessRules">Stands for the access rules; null without any.</param>
public readonly record struct PatternBasis(long Topics, object? AccessRules);

/// <param name="Topics">The topics that the pattern matches and the client may describe, in order.</param>
/// <param name="MetadataVersion">The version of the metadata in which they were looked for.</param>
public sealed record PatternMatches(string Pattern, List<string> Topics, long MetadataVersion);

/// <summary>The outcome of a look at a heartbeat that stores nothing.</summary>
/// <param name="Answer">Null if the heartbeat needs a decision that may append.</param>
/// <param name="Pattern">Set if that decision wants <see cref="MemberHeartbeat.Matches"/> for this pattern.</param>
/// <param name="Topics">The topics that a known member subscribes to by name.</param>
public readonly record struct HeartbeatLook(
    ConsumerGroupHeartbeatResponse? Answer,
    string? Pattern = null,
    List<string>? Topics = null
);
