using System.Collections.ObjectModel;
using FlyMQ.Coordination.Groups.Consumer.Records;
using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Consumer;

/// <summary>
/// The stored part of a consumer group's member: its three records. Immutable. A load may find the records in any
/// order, so each may be missing.
/// </summary>
public sealed record ConsumerMember(string Id)
{
    private static readonly ConsumerGroupMemberMetadataValue NoMetadata = new();

    public MemberRecord? MemberRecord { get; init; }

    public TargetRecord? TargetRecord { get; init; }

    public CurrentRecord? CurrentRecord { get; init; }

    public ConsumerGroupMemberMetadataValue Metadata => MemberRecord?.Value ?? NoMetadata;

    public IReadOnlySet<TopicIdPartition> Target => TargetRecord?.Value ?? ReadOnlySet<TopicIdPartition>.Empty;

    public CurrentAssignment Current => CurrentRecord?.Value ?? CurrentAssignment.None;

    /// <summary>True if the member speaks JoinGroup and SyncGroup.</summary>
    public bool IsClassic => Metadata.ClassicMemberMetadata is not null;

    /// <summary>True if a rebalance waits for the member to give up a partition.</summary>
    public bool HoldsUp => Current.Revoking.Count > 0 || Current.Assigned.Keys.Any(held => !Target.Contains(held));

    public IEnumerable<RecordOfMember> Records =>
        new RecordOfMember?[] { MemberRecord, TargetRecord, CurrentRecord }.OfType<RecordOfMember>();
}
