using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;
using static FlyMQ.Protocol.Messages.Coordinator.ConsumerGroupCurrentMemberAssignmentValue;

namespace FlyMQ.Coordination.Groups.Consumer.Records;

/// <summary>A member's epoch, and the partitions that it holds.</summary>
public sealed record CurrentRecord(string Group, string MemberId, CurrentAssignment? Value)
    : RecordOfMember(Group, MemberId)
{
    public const short KeyVersion = 8;

    public override long Bytes =>
        MinBytes
        + Group.Length
        + MemberId.Length
        + (Value is null ? 0 : BytesOf(Value.Assigned) + BytesOf(Value.Revoking));

    public override bool IsTombstone => Value is null;

    public override ConsumerGroupRecord ToTombstone() => this with { Value = null };

    public static CurrentRecord Of(string group, string memberId, ConsumerGroupCurrentMemberAssignmentValue? value) =>
        new(
            group,
            memberId,
            value is null
                ? null
                : new CurrentAssignment(
                    value.MemberEpoch,
                    value.PreviousMemberEpoch,
                    (MemberState)value.State,
                    Read(value.AssignedPartitions, value.MemberEpoch),
                    Read(value.PartitionsPendingRevocation, value.MemberEpoch)
                )
        );

    public override (byte[] Key, byte[]? Value) Encode() =>
        Encode(KeyVersion, MemberId, Value is null ? null : ValueOf(Value));

    private static long BytesOf(IReadOnlyDictionary<TopicIdPartition, int> held) =>
        (2L * sizeof(int) * held.Count) + (TopicBytes * held.Keys.DistinctBy(p => p.TopicId).LongCount());

    private static ConsumerGroupCurrentMemberAssignmentValue ValueOf(CurrentAssignment current) =>
        new()
        {
            MemberEpoch = current.Epoch,
            PreviousMemberEpoch = current.PreviousEpoch,
            State = (sbyte)current.State,
            AssignedPartitions = ListOf(current.Assigned),
            PartitionsPendingRevocation = ListOf(current.Revoking),
        };

    private static List<TopicPartitions> ListOf(IReadOnlyDictionary<TopicIdPartition, int> held) =>
        [
            .. held
                .Keys.ByTopic()
                .Select(topic => new TopicPartitions
                {
                    TopicId = topic.TopicId,
                    Partitions = topic.Partitions,
                    AssignmentEpochs = topic.Partitions.ConvertAll(p => held[new TopicIdPartition(topic.TopicId, p)]),
                }),
        ];

    // The epochs are a tagged field, which a record may lack.
    private static IReadOnlyDictionary<TopicIdPartition, int> Read(List<TopicPartitions> topics, int memberEpoch) =>
        topics.Count == 0
            ? CurrentAssignment.Nothing
            : topics
                .SelectMany(topic =>
                    topic.Partitions.Select(
                        (partition, i) =>
                            KeyValuePair.Create(
                                new TopicIdPartition(topic.TopicId, partition),
                                i < topic.AssignmentEpochs.Count ? topic.AssignmentEpochs[i] : memberEpoch
                            )
                    )
                )
                .ToDictionary();
}
