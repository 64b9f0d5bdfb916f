using FlyMQ.Protocol.Messages.Coordinator;
using FlyMQ.Records;

namespace FlyMQ.Coordination.Groups.Consumer.Records;

/// <summary>A member's part of the target assignment.</summary>
public sealed record TargetRecord(string Group, string MemberId, IReadOnlySet<TopicIdPartition>? Value)
    : RecordOfMember(Group, MemberId)
{
    public const short KeyVersion = 7;

    public override long Bytes =>
        MinBytes
        + Group.Length
        + MemberId.Length
        + (
            Value is null
                ? 0
                : (sizeof(int) * (long)Value.Count) + (TopicBytes * Value.DistinctBy(p => p.TopicId).LongCount())
        );

    public override bool IsTombstone => Value is null;

    public override ConsumerGroupRecord ToTombstone() => this with { Value = null };

    public static TargetRecord Of(string group, string memberId, ConsumerGroupTargetAssignmentMemberValue? value) =>
        new(
            group,
            memberId,
            value
                ?.TopicPartitions.SelectMany(t => t.Partitions, (t, p) => new TopicIdPartition(t.TopicId, p))
                .ToHashSet()
        );

    public override (byte[] Key, byte[]? Value) Encode() =>
        Encode(KeyVersion, MemberId, Value is null ? null : ValueOf(Value));

    private static ConsumerGroupTargetAssignmentMemberValue ValueOf(IReadOnlySet<TopicIdPartition> target) =>
        new()
        {
            TopicPartitions =
            [
                .. target
                    .ByTopic()
                    .Select(topic => new ConsumerGroupTargetAssignmentMemberValue.TopicPartition
                    {
                        TopicId = topic.TopicId,
                        Partitions = topic.Partitions,
                    }),
            ],
        };
}
